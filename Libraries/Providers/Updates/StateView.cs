using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Quorleans.Providers.Storage;

namespace Quorleans.Providers.Updates;

/// <summary>Decides which object <c>State</c> returns, and reports a change of that object, which no write would store.</summary>
/// <param name="checksEverywhere">Whether it also looks for changes outside the functions of updates.</param>
internal sealed partial class StateView<T>(IGrainContext grain, CommittedState<T> committed, bool checksEverywhere)
{
    private readonly IGrainContextAccessor _running = grain.ActivationServices.GetRequiredService<IGrainContextAccessor>();
    private readonly RunningFunction _function = RunningFunction.Of(grain);

    // The committed object, if the application has asked for it. The watch is valid for one value of CommittedState.Generation.
    private WatchedCopy<T>? _watch;
    private long _watched, _returned = -1;
    private bool _isCheckQueued;
    private InvalidOperationException? _unreported;

    // While a function runs: the result of the earlier functions of its write, and the object that shows this result.
    private bool _isInFunction;
    private PreparedWrite? _earlier;
    private WatchedCopy<T>? _preview;

    public T Value
    {
        get
        {
            // Another thread must not see the content of a write that may still fail.
            if ((_function.IsRunning || checksEverywhere) && IsInGrain)
            {
                if (_earlier is { Content: var content })
                    return (_preview ??= new(committed, committed.Storage.Deserialize<T>(content), content)).Value;
                if (!_function.IsRunning) CheckAfterTurn();
                else if (!_isInFunction) _function.Checks.Add(CheckAfterOtherFunction);
                BeginWatch();
            }

            _returned = committed.Generation;
            return committed.Value;
        }
    }

    public bool Exists => committed.Exists || (_earlier is not null && IsInGrain);

    private bool IsInGrain => _running.GrainContext == grain;

    private WatchedCopy<T>? Watch => _watched == committed.Generation ? _watch : _watch = null;

    /// <summary>Prepares the functions of a write. They may have captured the committed object, or a part of it.</summary>
    public void BeginBatch()
    {
        Check();
        if (_returned == committed.Generation) BeginWatch();
    }

    /// <summary>Frees the watch. A disturbed one stays, because a new one would blame the application for the difference.</summary>
    public void EndBatch()
    {
        if (!checksEverywhere && Watch is not { IsDisturbed: true }) _watch = null;
    }

    /// <summary>Runs the function of an update. <see cref="Value"/> meanwhile shows the content that the function's copy has.</summary>
    /// <param name="earlier">The result of the earlier functions of the same write; null for the first.</param>
    /// <exception cref="InvalidOperationException">The function has changed <c>State</c>.</exception>
    public T Apply(Update<T> update, T copy, PreparedWrite? earlier)
    {
        if (update.Mistake is not null) throw update.Mistake;
        (_isInFunction, _function.IsRunning, _earlier) = (true, true, earlier);
        T? result = default;
        try
        {
            result = update.Apply(copy, committed.Mailbox);
        }
        finally
        {
            (WatchedCopy<T>? preview, WatchedCopy<T>? watch) = (_preview, Watch);
            (_isInFunction, _earlier, _preview) = (false, null, null);
            update.Mistake = _function.End();
            bool isChanged = watch?.FindChange() == true;
            if (isChanged) committed.RestoreValue();

            // A function that returns the changed object loses nothing.
            if ((isChanged && !ReferenceEquals(watch!.Value, result))
                || (preview is not null && !ReferenceEquals(preview.Value, result) && preview.FindChange()))
            {
                update.Mistake = Report("in the function of an update, so the update is refused");
            }
        }

        return update.Mistake is null ? result : throw update.Mistake;
    }

    /// <summary>Looks for a change outside the functions. It is logged and undone, and the next use of the state throws.</summary>
    public void Check()
    {
        if (!checksEverywhere || _isInFunction || !IsInGrain || Watch?.FindChange() != true) return;
        committed.RestoreValue();
        _unreported = Report("outside an update, in this call or an earlier one");
    }

    /// <summary>Returns the error of a change that <see cref="Check"/> has found, once.</summary>
    public InvalidOperationException? TakeError()
    {
        (InvalidOperationException? error, _unreported) = (_unreported, null);
        return error;
    }

    // A transfer between two states would otherwise commit only its first half.
    private InvalidOperationException? CheckAfterOtherFunction()
    {
        bool isChanged = Watch?.FindChange() == true;
        if (isChanged) committed.RestoreValue();
        EndBatch();
        return isChanged ? Report("in an update of another state, so that update is refused") : null;
    }

    // A check at each access would make a loop over State.Items quadratic.
    private void CheckAfterTurn()
    {
        if (TakeError() is { } error) throw error;
        if (_isCheckQueued) return;
        _isCheckQueued = true;
        grain.Scheduler.QueueAction(() =>
        {
            _isCheckQueued = false;
            Check();
        });
    }

    private void BeginWatch()
    {
        if (Watch is null && committed.Content is { } content)
            (_watch, _watched) = (new(committed, committed.Value, content), committed.Generation);
    }

    private InvalidOperationException Report(string where)
    {
        InvalidOperationException error = new($"The object from State of {committed.Key} was changed {where}. Such a change is never "
            + "stored. Change the function's parameter instead: UpdateAsync((copy, outbox) => copy.Total += 20).");
        LogChanged(BoundedLogger.Of<IAtomicState<T>>(grain.ActivationServices), grain.GrainId, error.Message);
        return error;
    }

    [LoggerMessage(9114, LogLevel.Error, "{Grain} has changed the State of an IAtomicState directly. {Details}")]
    private static partial void LogChanged(ILogger logger, GrainId grain, string details);
}
