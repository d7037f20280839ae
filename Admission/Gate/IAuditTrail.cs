using OrleansKv.Admission.Queue;

namespace OrleansKv.Admission.Gate;

/// <summary>Records an administrative change. It never fails: the change has been made.</summary>
internal interface IAuditTrail
{
    /// <param name="who">Its caller.</param>
    /// <param name="action">What was done, without keys and values.</param>
    /// <param name="isSure">False if the call failed in a way that leaves its outcome unknown.</param>
    Task RecordAsync(Requester who, string action, bool isSure);
}
