using System.Diagnostics.CodeAnalysis;

namespace OrleansKv.Storage.Files;

/// <summary>
/// Threads for work that blocks, so that the thread pool stays free for requests. One starts at once, more when all are busy.
/// </summary>
[SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs", Justification = "As in BlockingCalls: a simulated disk takes its place.")]
internal sealed class BlockingThreads
{
    [ThreadStatic]
    private static BlockingThreads? _current;

    private readonly Queue<Action> _waiting = new();
    private readonly string _name;
    private readonly int _maxThreads;
    private readonly Action<Thread> _start;
    private int _threads;
    private int _idle;

    /// <param name="name">The name of each thread.</param>
    /// <param name="maxThreads">When so many are busy, more work waits for one of them.</param>
    /// <param name="start">Starts a thread; null: the system does.</param>
    internal BlockingThreads(string name, int maxThreads, Action<Thread>? start = null)
    {
        (_name, _maxThreads, _start) = (name, maxThreads, start ?? (static thread => thread.UnsafeStart()));
        AddThread();
    }

    /// <summary>True on one of these threads.</summary>
    internal bool IsCurrent => _current == this;

    /// <summary>Has one of the threads run work, which must not throw.</summary>
    internal void Run(Action work)
    {
        lock (_waiting)
        {
            try
            {
                if (_waiting.Count >= _idle && _threads < _maxThreads) AddThread();
            }
            catch (OutOfMemoryException)
            {
                // The system allows no more threads now. The work waits for one that is there, as it does at the limit.
            }

            _waiting.Enqueue(work);
            Monitor.Pulse(_waiting);
        }
    }

    private void AddThread()
    {
        _start(new Thread(Serve) { IsBackground = true, Name = _name });
        _threads++;
    }

    private void Serve()
    {
        _current = this;
        while (true) Take()();
    }

    /// <summary>Waits without spinning, which a blocking collection would do each time, on cores that requests need.</summary>
    private Action Take()
    {
        lock (_waiting)
        {
            _idle++;
            while (_waiting.Count == 0) Monitor.Wait(_waiting);
            _idle--;
            return _waiting.Dequeue();
        }
    }
}
