using Quorleans.Raft.Node;
using Quorleans.Raft.Storage;

namespace Quorleans.Simulation;

/// <summary>Runs one life of a node in its world: each turn of its loop, each batch of its log and each work with files is an event.</summary>
internal sealed class NodeScheduler(World world, SimulatedNode node, NodeClock clock, WatchedDisk disk) : IClockScheduler, IDiskScheduler
{
    private readonly Queue<LogWork> _aside = new();
    private IThreadPoolWorkItem? _loop;
    private Action? _turn;
    private LoopClock? _ticks;
    private Action? _wake;

    /// <inheritdoc/>
    public TaskCreationOptions Completions => TaskCreationOptions.None;

    /// <inheritdoc/>
    public void Schedule(IThreadPoolWorkItem loop)
    {
        node.Turns++;
        if (_loop != loop) (_loop, _turn) = (loop, Turn);
        node.After(World.StepUs, _turn!);
    }

    /// <inheritdoc/>
    LoopClock? IClockScheduler.StartClock(RaftNodeOptions options, Action wake)
    {
        (_ticks, _wake) = (new LoopClock(TimeSpan.FromMilliseconds(options.Raft.TickMilliseconds), clock), wake);
        node.After(0, Wake);
        return _ticks;
    }

    /// <summary>Wakes the loop for its next tick, as <see cref="LoopThread"/> does.</summary>
    private void Wake()
    {
        _ticks!.NoteWakeUp(LoopThread.MaximumSleepMs);
        int leftMs = Math.Min(_ticks.MillisecondsLeft, LoopThread.MaximumSleepMs);
        if (leftMs == 0) _wake!();
        _ticks.NoteSleep(leftMs);
        node.After(node.Elapsing(Math.Max(1, leftMs) * 1000L), Wake);
    }

    /// <inheritdoc/>
    public void RunAside(Action work) => RunFiles(Left(node.DiskTimes.FilesHangUntilUs), node.DiskTimes.AsideUs, work);

    /// <inheritdoc/>
    public void RunFetch(Action read) => Occupy(node.NextReadUs(), () => Touch(read));

    /// <inheritdoc/>
    public void RunColdRead(Action read) => RunFetch(read);

    /// <inheritdoc/>
    public void RunMerge(Action merge) =>
        RunFiles(Left(node.DiskTimes.FilesHangUntilUs) + node.NextReadUs(), node.DiskTimes.AsideUs + node.DiskTimes.MergeUs, merge);

    /// <inheritdoc/>
    public void Execute(LogWork work)
    {
        node.Observer?.BatchSent(node);
        // A crash between the two leaves a durable batch without a notification.
        Occupy(Left(node.DiskTimes.HangsUntilUs) + node.DiskTimes.WriteUs, () =>
        {
            long failures = node.Disk.Failures;
            if (!Touch(() => clock.Sync(work.Run, node.DiskTimes.SyncUs))) return;
            if (node.Disk.Failures == failures) node.Observer?.BatchDurable(node);
            Occupy(node.DiskTimes.SyncUs, () => Work(work.Complete));
        });
    }

    /// <inheritdoc/>
    public void ExecuteAside(LogWork work)
    {
        _aside.Enqueue(work);
        if (_aside.Count == 1) NextAside();
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private long Left(long untilUs) => Math.Max(0, untilUs - world.NowUs);

    /// <summary>Lets one operation of the disk take a time. The simulated disk's own operations take none.</summary>
    private void Occupy(long us, Action then, long allowanceUs = 0)
    {
        WatchedDisk.Operation operation = disk.Begin(allowanceUs / 1000);
        node.After(us, () =>
        {
            operation.Dispose();
            then();
        });
    }

    // The work's own time stands for many quick operations.
    private void RunFiles(long delayUs, long workUs, Action work) => Occupy(delayUs + workUs, () => Touch(work), allowanceUs: workUs);

    private void Turn() => Work(_loop!.Execute);

    /// <summary>Runs turns of the loop after the end of the last one.</summary>
    private void Work(Action turns)
    {
        if (clock.FreeAtUs > world.NowUs)
        {
            node.After(clock.FreeAtUs - world.NowUs, () => Work(turns));
            return;
        }

        clock.Work(turns);
        node.Observer?.Turned(node);
    }

    private void NextAside()
    {
        node.After(Left(node.DiskTimes.HangsUntilUs) + node.DiskTimes.AsideUs, () =>
        {
            if (!Touch(_aside.Peek().Run)) return;
            LogWork done = _aside.Dequeue();
            if (_aside.Count > 0) NextAside();
            Work(done.Complete); // the completion may request more work
        });
    }

    private bool Touch(Action work)
    {
        try
        {
            work();
        }
        catch (SimulatedCrashException)
        {
            // The power went in the middle of it.
        }

        // The driver may catch the exception, but the disk records the failure.
        if (!node.Disk.IsCrashed) return true;
        node.LosePower();
        return false;
    }
}
