using Orleans.Streams;
using Quorleans.Providers.Outbox;

namespace Quorleans.Providers.Updates;

/// <summary>An entry of an <see cref="UpdateQueue{T}"/>.</summary>
internal sealed class Update<T>() : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), IOutbox
{
    private Mailbox? _mailbox;

    /// <summary>The caller's context. Events store its request context and its trace.</summary>
    public ExecutionContext? Context { get; } = ExecutionContext.Capture();

    /// <summary>The application's function; null if the entry has <see cref="Work"/>.</summary>
    public Func<T, IOutbox, T>? Function { get; init; }

    /// <summary>Work that must not overlap a write, such as a read.</summary>
    public Func<Task>? Work { get; init; }

    public bool IsClear { get; init; }

    public CancellationToken Cancellation { get; init; }

    /// <summary>Plans the mark of the event that it commits. The result is null if the event is handled.</summary>
    public Func<Task<InboxChange?>>? PlanMark { get; set; }

    /// <summary>Whether it has failed for its function or its content, and not for the state of the store.</summary>
    public bool IsRejected { get; private set; }

    /// <summary>The error of a function that has changed <c>State</c>. Another run might change an object that nobody watches.</summary>
    public InvalidOperationException? Mistake { get; set; }

    /// <summary>Runs the function.</summary>
    public T Apply(T copy, Mailbox mailbox)
    {
        Cancellation.ThrowIfCancellationRequested();
        _mailbox = mailbox;
        try
        {
            if (Context is null) return Function!(copy, this);
            ExecutionContext.Run(Context, _ => copy = Function!(copy, this), null);
            return copy;
        }
        finally
        {
            _mailbox = null;
        }
    }

    /// <inheritdoc/>
    public void Add<TEvent>(IAsyncStream<TEvent> stream, TEvent item) => AddEvent(stream, item, at: null);

    /// <inheritdoc/>
    public void Add<TEvent>(IAsyncStream<TEvent> stream, TEvent item, DateTimeOffset at) => AddEvent(stream, item, at);

    /// <summary>Answers the caller.</summary>
    public void End(Exception? error, bool isRejection)
    {
        IsRejected = isRejection && error is not (null or OperationCanceledException);
        if (error is null) SetResult();
        else if (error is OperationCanceledException cancelled) SetCanceled(cancelled.CancellationToken);
        else SetException(error);
    }

    private void AddEvent<TEvent>(IAsyncStream<TEvent> stream, TEvent item, DateTimeOffset? at)
    {
        ArgumentNullException.ThrowIfNull(stream);
        (_mailbox ?? throw new InvalidOperationException("The outbox is valid only while the function of its update runs."))
            .Add(stream.ProviderName, stream.StreamId, item, at);
    }
}
