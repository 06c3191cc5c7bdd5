namespace Quorleans.Raft.Node;

/// <summary>
/// Clients' batches for several groups that were submitted together, until all outcomes are known or the caller's timeout expires. They reach the
/// loop as one event, share one batch of the log, and wake their caller once.
/// </summary>
internal sealed class SubmissionBundle(int count, TaskCreationOptions completion) : NodeEvent
{
    private readonly TaskCompletionSource _ended = new(completion);
    private readonly Slot[] _slots = new Slot[count];
    private int _left;

    /// <summary>Completes with the last outcome, or by <see cref="EndWait"/>.</summary>
    internal Task Ended => _ended.Task;

    internal bool IsEmpty => _left == 0;

    /// <summary>The outcomes, in the order of the batches. Valid after <see cref="Ended"/>.</summary>
    internal Task<Outcome>[] Outcomes => Array.ConvertAll(_slots, static slot => slot.Late?.Task ?? Task.FromResult(slot.Outcome));

    internal void Refuse(int index, in Outcome outcome) => _slots[index] = new Slot(this) { Outcome = outcome };

    /// <summary>Creates the receiver for the outcome of an admitted batch.</summary>
    internal IOutcomeSink Add(int index)
    {
        _left++;
        return _slots[index] = new Slot(this);
    }

    /// <summary>Sets the batch for which <see cref="Add"/> created a receiver.</summary>
    internal void Set(int index, Submission submission) => _slots[index].Submission = submission;

    /// <summary>Gives each batch without an outcome its own task, and ends the common wait. Called on the loop.</summary>
    internal bool EndWait()
    {
        if (_ended.Task.IsCompleted) return false;
        foreach (Slot slot in _slots)
            if (slot.Submission is not null && !slot.IsSet) slot.Late = new TaskCompletionSource<Outcome>(completion);
        return _ended.TrySetResult();
    }

    internal override void Run(NodeLoop loop)
    {
        foreach (Slot slot in _slots) slot.Submission?.Run(loop);
    }

    internal override void Abandon(string reason)
    {
        foreach (Slot slot in _slots) slot.Submission?.Abandon(reason);
    }

    private sealed class Slot(SubmissionBundle bundle) : IOutcomeSink
    {
        internal Submission? Submission { get; set; }

        internal bool IsSet { get; private set; }

        internal Outcome Outcome { get; set; }

        internal TaskCompletionSource<Outcome>? Late { get; set; }

        public void Set(in Outcome outcome)
        {
            IsSet = true;
            if (Late is not null)
            {
                Late.SetResult(outcome);
                return;
            }

            Outcome = outcome;
            if (--bundle._left == 0) bundle._ended.TrySetResult();
        }
    }
}
