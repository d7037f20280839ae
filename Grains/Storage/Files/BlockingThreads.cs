using System.Diagnostics.CodeAnalysis;

namespace OrleansKv.Storage.Files;

/// <summary>
/// Threads for work that blocks, so that the thread pool stays free for requests. One starts at once, more when all are busy.
/// </summary>
[SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs", Justification = "As in BlockingCalls: a simulated disk takes its place.")]
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The threads never end.")]
internal sealed class BlockingThreads
{
    [ThreadStatic]
    private static BlockingThreads? _current;

    private readonly Lock _lock = new();
    private readonly Queue<Action> _waiting = new();
    private readonly Semaphore _ready = new(0, int.MaxValue);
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
        lock (_lock)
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
        }

        // Outside the lock: the thread that wakes up may interrupt this one at once, and needs the lock first.
        _ready.Release();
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
        lock (_lock) _idle++;
        _ready.WaitOne();
        lock (_lock)
        {
            _idle--;
            return _waiting.Dequeue();
        }
    }
}
