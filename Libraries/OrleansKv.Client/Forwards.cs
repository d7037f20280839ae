using System.Runtime.CompilerServices;
using OrleansKv.Client;

// These types were in this assembly: programs that were compiled then find them.
[assembly: TypeForwardedTo(typeof(IKvClient))]
[assembly: TypeForwardedTo(typeof(KvClientOptions))]
[assembly: TypeForwardedTo(typeof(KvCodes))]
[assembly: TypeForwardedTo(typeof(KvCondition))]
[assembly: TypeForwardedTo(typeof(KvDelete))]
[assembly: TypeForwardedTo(typeof(KvDeleteOptions))]
[assembly: TypeForwardedTo(typeof(KvException))]
[assembly: TypeForwardedTo(typeof(KvGetOptions))]
[assembly: TypeForwardedTo(typeof(KvGetResult))]
[assembly: TypeForwardedTo(typeof(KvJsonExtensions))]
[assembly: TypeForwardedTo(typeof(KvJsonResult<>))]
[assembly: TypeForwardedTo(typeof(KvListOptions))]
[assembly: TypeForwardedTo(typeof(KvOrleansOptions))]
[assembly: TypeForwardedTo(typeof(KvOutcome<>))]
[assembly: TypeForwardedTo(typeof(KvPut))]
[assembly: TypeForwardedTo(typeof(KvPutOptions))]
[assembly: TypeForwardedTo(typeof(KvResolution))]
[assembly: TypeForwardedTo(typeof(KvResolver))]
[assembly: TypeForwardedTo(typeof(KvValue))]
[assembly: TypeForwardedTo(typeof(KvWriteResult))]
