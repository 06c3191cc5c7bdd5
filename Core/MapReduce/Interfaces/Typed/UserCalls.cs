using System.Runtime.ExceptionServices;

namespace Quorleans.MapReduce;

/// <summary>Follows one task's calls of a typed mapper or reducer, to find output that arrives after its call has returned.</summary>
/// <remarks>It is the synchronization context during a call, so .NET reports each <c>async void</c> method that the call starts.</remarks>
/// <param name="remedy">The end of the error.</param>
internal sealed class UserCalls(string remedy) : SynchronizationContext
{
    private const long None = 0;

    // The call that has started the running code. It flows through awaits, and into tasks and threads.
    private static readonly AsyncLocal<long> Origin = new();
    private long _calls;
    private long _open;
    private int _asyncVoids;
    private volatile bool _hasLateOutput;
    private volatile Exception? _asyncVoidFailure;

    /// <summary>Guards the task's output and counters. The continuations of a call that awaits several tasks run side by side.</summary>
    public Lock Output { get; } = new();

    /// <summary>Begins a call, which lasts until the result is disposed.</summary>
    public Call Begin()
    {
        Call call = new(this, ++_calls, Current);
        Origin.Value = call.Number;
        Volatile.Write(ref _open, call.Number);
        SetSynchronizationContext(this);
        return call;
    }

    /// <summary>Whether the context of a call may still take output. If not, <see cref="Verify"/> fails the task.</summary>
    /// <remarks>The caller holds <see cref="Output"/>. An exception here would reach code that nobody awaits.</remarks>
    public bool Accepts(long call)
    {
        long open = Volatile.Read(ref _open);
        if (open == call) return true;

        // The open call may use a context that an earlier one has kept, as when it writes a batch.
        if (open != None && open == Origin.Value) return true;
        _hasLateOutput = true;
        return false;
    }

    /// <summary>Checks the task after its last call. An exception at a record could be skipped as a bad record.</summary>
    /// <exception cref="InvalidOperationException">Output has arrived late, or an <c>async void</c> method has failed.</exception>
    public void Verify(ITaskContext context)
    {
        // This is read first, because a method may write and end between the two reads.
        bool isStillRunning = Volatile.Read(ref _asyncVoids) > 0;
        if (_hasLateOutput) throw new InvalidOperationException($"output arrived after its call had returned; {remedy}");
        if (_asyncVoidFailure is { } e) throw new InvalidOperationException($"an async void method has failed: {e.Message}", e);
        if (isStillRunning) context.Count("warning: tasks that ended before an async void method or lambda, whose output is lost");
    }

    public override void OperationStarted() => Interlocked.Increment(ref _asyncVoids);

    public override void OperationCompleted() => Interlocked.Decrement(ref _asyncVoids);

    public override void Post(SendOrPostCallback d, object? state)
    {
        // An async void method posts its exception, which would end the process.
        if (state is ExceptionDispatchInfo failure) _asyncVoidFailure ??= failure.SourceException;
        else base.Post(_ => Continue(d, state), null);
    }

    // The code after an await can start async void methods, too. The pool resets the context after each work item.
    private void Continue(SendOrPostCallback continuation, object? state)
    {
        SetSynchronizationContext(this);
        continuation(state);
    }

    /// <summary>A call that has not returned yet.</summary>
    public readonly struct Call(UserCalls owner, long number, SynchronizationContext? outer) : IDisposable
    {
        public long Number => number;

        public void Dispose()
        {
            lock (owner.Output) owner._open = None;
            SetSynchronizationContext(outer);
        }
    }
}
