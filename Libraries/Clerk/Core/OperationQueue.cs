namespace Quorleans.Clerk;

/// <summary>A first-in first-out queue of operations, linked through them, so that any operation can be removed in constant time.</summary>
internal sealed class OperationQueue
{
    private ClerkOperation? _tail;

    /// <summary>The next operation, or null.</summary>
    public ClerkOperation? Head { get; private set; }

    /// <summary>The number of operations.</summary>
    public int Count { get; private set; }

    /// <summary>The sum of their <see cref="Backlog.WeightOf"/>.</summary>
    public long Weight { get; private set; }

    /// <summary>Adds at the end.</summary>
    public void Enqueue(ClerkOperation operation)
    {
        operation.QueuePrevious = _tail;
        operation.QueueNext = null;
        if (_tail is null) Head = operation;
        else _tail.QueueNext = operation;
        _tail = operation;
        Count++;
        Weight += Backlog.WeightOf(operation);
    }

    /// <summary>Adds an operation at the front, because it was sent before and is older than the others.</summary>
    public void Return(ClerkOperation operation)
    {
        operation.QueueNext = Head;
        operation.QueuePrevious = null;
        if (Head is null) _tail = operation;
        else Head.QueuePrevious = operation;
        Head = operation;
        Count++;
        Weight += Backlog.WeightOf(operation);
    }

    /// <summary>Removes an operation.</summary>
    public void Remove(ClerkOperation operation)
    {
        if (operation.QueuePrevious is null) Head = operation.QueueNext;
        else operation.QueuePrevious.QueueNext = operation.QueueNext;
        if (operation.QueueNext is null) _tail = operation.QueuePrevious;
        else operation.QueueNext.QueuePrevious = operation.QueuePrevious;
        operation.QueueNext = operation.QueuePrevious = null;
        Count--;
        Weight -= Backlog.WeightOf(operation);
    }
}
