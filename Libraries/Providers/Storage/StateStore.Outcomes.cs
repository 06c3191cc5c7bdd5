using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Indexes;

namespace Quorleans.Providers.Storage;

/// <summary>Decides whether a write has happened, must be repeated, or has failed.</summary>
internal sealed partial class StateStore
{
    /// <summary>Sends a change until its outcome is known.</summary>
    /// <param name="key">The state's key.</param>
    /// <param name="holder">The object that holds the state and its ETag in the grain.</param>
    /// <param name="etag">The ETag that the record must have.</param>
    /// <param name="change">The change.</param>
    /// <param name="flags">The flags of the new record, unless the state is in parts.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <returns>The record's new ETag, without the mark for parts. Its version is 0 when the record was deleted.</returns>
    private async Task<StateETag> SettleAsync(
        StateKey key, object holder, StateETag etag, StateChange change, StateFlags flags, CancellationToken cancellationToken)
    {
        WriteAttempts attempts = default;
        bool isAcknowledged = false;
        try
        {
            if (change.Mail is { } mail) await mail.PrepareAsync(cancellationToken).ConfigureAwait(false);
            RecordBasis basis = await Planner.BasisAsync(key, holder, etag, cancellationToken).ConfigureAwait(false);
            while (true)
            {
                // The attempt has no method of its own, because another async method would cost every write an allocation.
                attempts.Begin(Planner.Catalogs.Current.Token);
                try
                {
                    WritePlan plan = await Planner.PlanAsync(key, basis, change, attempts.IsRetry, cancellationToken).ConfigureAwait(false);
                    if (change.Mail is not null) plan = await AddMailAsync(key, change, plan, cancellationToken).ConfigureAwait(false);
                    if (change.Mail is { IsStoredAhead: true }) StartedWrite.Continue();
                    if (await SendAsync(key, change, flags, plan, cancellationToken).ConfigureAwait(false) is { } version)
                    {
                        isAcknowledged = true;
                        return Acknowledged(holder, change, plan, version);
                    }
                }
                catch (ClerkException e) when (e.Outcome == OperationOutcome.Unknown)
                {
                    attempts.OnNoResponse(e);
                }
                catch (UniqueIndexException e)
                {
                    attempts.OnViolation(e);
                }

                StartedWrite.Continue();
                GetResult now = await Clerk.GetAsync(key.Record, cancellationToken).ConfigureAwait(false);
                StateRecord record = now.Found ? StateRecord.Decode(key, now.Value) : default;
                switch (await JudgeAsync(key, change, basis, attempts, now, record.Write, cancellationToken).ConfigureAwait(false))
                {
                    case WriteVerdict.Stored:
                        return Settled(holder, now.Version, record.IsIndexed ? change.Write : null);
                    case WriteVerdict.RecordChanged:
                        basis = await ContinueAsync(key, holder, etag, now.Version, record, cancellationToken).ConfigureAwait(false);
                        break;
                    case WriteVerdict.ValueTaken:
                        throw ValueTaken(key, holder, change, attempts);
                    case WriteVerdict.LostRace:
                        attempts.OnLostRace();
                        if (attempts.AreUsedUp) throw Conflict(key, record.ETag(now.Version), etag, record.Write);
                        break;
                    case WriteVerdict.StillUnknown or WriteVerdict.PlanOutdated:
                        break;
                }

                if (attempts.FindReasonToStop() is var (error, problem)) throw Failed(key, holder, change, attempts.IsOpen, error, problem);
            }
        }
        catch (ClerkException e)
        {
            throw Failed(key, holder, change, attempts.IsOpen, e.Error, e.Message);
        }
        catch (InterceptedWriteException e)
        {
            throw Failed(key, holder, change, attempts.IsOpen || e.WasSent, ClerkError.DeadlineExceeded, e.Message);
        }
        catch (QuorleansStorageException e) when (attempts.IsOpen && e.Outcome == OperationOutcome.DidNotHappen)
        {
            // The record cannot be decoded, so it does not tell whether the write took effect before.
            throw Failed(key, holder, change, attempts.IsOpen, e.Error, e.Message);
        }
        catch (InconsistentStateException) when (attempts.IsOpen && change.Mail is not null)
        {
            // A conflict promises that no event was sent.
            throw Failed(key, holder, change, isOpen: true, ClerkError.DeadlineExceeded,
                "An attempt got no response, and then it changed.");
        }
        catch (OperationCanceledException)
        {
            Remember(holder, change);
            throw;
        }
        finally
        {
            change.Mail?.End(isAcknowledged);
        }
    }

    /// <summary>Explains an attempt that was not acknowledged. The first rule that applies decides.</summary>
    /// <param name="now">The record, read after the attempt.</param>
    /// <param name="lastWrite">The id of the write that made this record.</param>
    private async ValueTask<WriteVerdict> JudgeAsync(
        StateKey key, StateChange change, RecordBasis basis, WriteAttempts attempts, GetResult now, WriteId lastWrite,
        CancellationToken cancellationToken)
    {
        if (lastWrite == (change.Write ?? Deletion))
        {
            // The deletion of a state that expires must leave a record. A missing one would accept the ETag of a stale activation.
            bool lacksRecord = !now.Found && await Planner.ExpiresAsync(key, cancellationToken).ConfigureAwait(false);
            if (!lacksRecord) return WriteVerdict.Stored;
        }

        if (now.Version != basis.Version) return WriteVerdict.RecordChanged;
        if (attempts.NoResponse is not null) return WriteVerdict.StillUnknown;
        if (attempts.Violation is not null)
        {
            // The value may be left from a removed index, so it counts only if the indexes are still those of the plan.
            string? token = (await Planner.Catalogs.LoadAsync(cancellationToken).ConfigureAwait(false)).Token;
            if (token == attempts.CatalogToken) return WriteVerdict.ValueTaken;
        }

        if (change.Mail is { } mail && await mail.RefreshAsync(cancellationToken).ConfigureAwait(false)) return WriteVerdict.PlanOutdated;
        bool hasIndexes = (await Planner.Catalogs.RefreshAsync(key, cancellationToken).ConfigureAwait(false)).Token is not null;
        return hasIndexes ? WriteVerdict.PlanOutdated : WriteVerdict.LostRace;
    }

    /// <summary>Returns the basis for the next attempt if a record is still the state that an ETag stands for.</summary>
    /// <exception cref="InconsistentStateException">Another writer has changed the state.</exception>
    private async Task<RecordBasis> ContinueAsync(
        StateKey key, object holder, StateETag etag, long version, StateRecord record, CancellationToken cancellationToken)
    {
        IndexSections? sections = record.IsIndexed ? await Planner.ReadSectionsAsync(key, cancellationToken).ConfigureAwait(false) : null;
        bool isOwn = _failures.TryGetValue(holder, out Failures? own) && own.Unsettled.Contains(record.Write);
        bool isRewritten = (version != 0 && record.Write == etag.Write)
            || (etag.Version != 0 && sections?.FormerVersionOf(record.Write) == etag.Version);
        bool isStillAbsent = record.IsDeleted && etag.Version == 0;
        bool isUnchanged = version == etag.Version || isStillAbsent;
        bool isSame = isUnchanged || isOwn || isRewritten;

        // After expiry the write creates the record, so it cannot replace a state that another activation has written since.
        if (isSame || (version == 0 && await Planner.ExpiresAsync(key, cancellationToken).ConfigureAwait(false)))
            return new(version, sections);
        throw Conflict(key, record.ETag(version), etag, record.Write);
    }

    private StateETag Acknowledged(object holder, in StateChange change, in WritePlan plan, long version)
    {
        StateETag written = Settled(holder, version, plan.Sections is null ? null : change.Write);
        if (plan.Sections is { } entries) Planner.Remember(holder, written, entries);
        return written;
    }

    private StateETag Settled(object holder, long version, WriteId? indexed)
    {
        if (_hasFailures) _failures.Remove(holder);
        _removals.Retry();
        return new StateETag(version, false) { Write = indexed };
    }

    // A write with events may arrive late, too. The next one must then conflict with it, and not replace the state behind those events.
    private void Remember(object holder, StateChange change)
    {
        if (change.Mail is { } mail) mail.IsInDoubt = true;
        else FailuresOf(holder).Unsettled.Add(change.Write ?? Deletion);
    }

    private QuorleansStorageException Failed(StateKey key, object holder, StateChange change, bool isOpen, ClerkError error, string problem)
    {
        if (isOpen) Remember(holder, change);
        OperationOutcome outcome = isOpen ? OperationOutcome.Unknown : OperationOutcome.DidNotHappen;
        return WriteFailure.Create(error, outcome, $"Cannot write {key}: {problem}");
    }

    private Exception ValueTaken(StateKey key, object holder, StateChange change, WriteAttempts attempts)
    {
        UniqueIndexException violation = attempts.Violation!;
        if (!attempts.IsOpen) return violation;

        // The attempt without a response may still arrive after the owner has released the value.
        return Failed(key, holder, change, isOpen: true, ClerkError.DeadlineExceeded, "One attempt got no response, "
            + $"and the grain {violation.Owner} has the same value in the unique index '{violation.IndexName}'.");
    }
}
