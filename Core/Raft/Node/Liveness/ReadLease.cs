namespace Quorleans.Raft.Node;

/// <summary>
/// A replica's side of leader leases (dissertation §6.4.1). As a follower, it promises with each answer to elect no other leader for a
/// while. As the leader, it holds a lease while the promises of a majority last. Without the option it does neither.
/// </summary>
/// <remarks>
/// Promises are measured by a clock, not in ticks: ticks are dropped after a pause, and may be counted after the message that they precede.
/// </remarks>
internal sealed class ReadLease
{
    // The leader counts on this part of a promise. So each clock may run up to a tenth too fast or too slow: 0.9 / 1.1 > 0.8.
    private const double TrustedPart = 0.8;

    private readonly RaftCore _core;
    private readonly Func<TimeSpan>? _clock;
    private readonly Dictionary<MemberId, (Term Term, TimeSpan Until)> _promises = [];
    private readonly Func<MemberId, long> _promisedUntil;
    private TimeSpan _boundUntil;

    /// <param name="core">The replica's core.</param>
    /// <param name="options">The node's options.</param>
    /// <param name="nodeStarted">The time of the node's start. The last process may have given a promise just before.</param>
    internal ReadLease(RaftCore core, RaftNodeOptions options, TimeSpan nodeStarted)
    {
        (_core, _clock, PromiseMs) = (core, options.LeaseReads ? options.LeaseClock : null, options.PromiseMs);
        _promisedUntil = PromisedUntil;
        _boundUntil = nodeStarted + TimeSpan.FromMilliseconds(PromiseMs);
        core.HasPromised = options.LeaseReads;
    }

    /// <summary>The duration of this replica's promises; 0 if it gives none.</summary>
    internal long PromiseMs { get; }

    /// <summary>Whether no other member can have been elected since this one. The caller must have the reads before it asks.</summary>
    internal bool IsHeld => _clock is not null && _core.MayHoldLease && _clock().Ticks < Quorum.Reached(_core.Membership, _promisedUntil);

    /// <summary>Gives a promise. Called for each request of the leader, before it is answered.</summary>
    internal void Promise()
    {
        if (_clock is null) return;
        _boundUntil = _clock() + TimeSpan.FromMilliseconds(PromiseMs);
        _core.HasPromised = true;
    }

    /// <summary>Releases the core from a promise that has expired. Called before the core may vote or campaign.</summary>
    internal void Expire()
    {
        if (_core.HasPromised && _clock!() >= _boundUntil) _core.HasPromised = false;
    }

    /// <summary>Records a follower's promise.</summary>
    /// <param name="follower">The follower.</param>
    /// <param name="term">The term in which it promised.</param>
    /// <param name="sent">The time at which the request was sent. The promise began later.</param>
    /// <param name="promiseMs">Its duration.</param>
    internal void OnPromise(MemberId follower, Term term, TimeSpan sent, long promiseMs)
    {
        if (_clock is null || promiseMs == 0 || term != _core.Term) return;
        TimeSpan until = sent + (TrustedPart * TimeSpan.FromMilliseconds(Math.Min(promiseMs, PromiseMs)));
        if (until.Ticks > PromisedUntil(follower)) _promises[follower] = (term, until);
    }

    private long PromisedUntil(MemberId id) => id == _core.Self ? long.MaxValue
        : _promises.TryGetValue(id, out (Term Term, TimeSpan Until) promise) && promise.Term == _core.Term ? promise.Until.Ticks
        : long.MinValue;
}
