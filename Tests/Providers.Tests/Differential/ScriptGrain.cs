using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;

namespace Quorleans.Providers.Tests.Differential;

[Alias("differential.IScriptGrain")]
public interface IScriptGrain : IGrainWithStringKey
{
    [Alias("Run")]
    Task Run(int flow);

    [AlwaysInterleave, Alias("RunBeside")]
    Task RunBeside(int flow);

    [AlwaysInterleave, Alias("Begin")]
    Task Begin(int flow);

    [AlwaysInterleave, Alias("WriteLocked")]
    Task WriteLocked(int state, int number);

    [Alias("EndRound")]
    Task EndRound(bool deactivates);
}

/// <summary>Runs the round that is on its silo's <see cref="Stage"/>.</summary>
[GrainType("differential.serial")]
public class ScriptGrain(
    [PersistentState("plain", "Default")] IPersistentState<Ledger> plain,
    [PersistentState("live", "Default")] IPersistentState<LiveLedger> live,
    [PersistentState("own", "own")] IPersistentState<LiveLedger> own,
    [PersistentState("binary", "binary")] IPersistentState<LiveLedger> binary,
    IGrainContext context) : Grain, IScriptGrain, IDisposable
{
    private readonly Stage _stage = context.ActivationServices.GetRequiredService<Stage>();
    private readonly SemaphoreSlim _lock = new(1);
    private readonly IStateSlot[] _states =
    [
        new StateSlot<Ledger>(plain, "plain", "Default", context), new StateSlot<LiveLedger>(live, "live", "Default", context),
        new StateSlot<LiveLedger>(own, "own", "own", context), new StateSlot<LiveLedger>(binary, "binary", "binary", context),
    ];

    private IScriptGrain Self => this.AsReference<IScriptGrain>();

    public Task Run(int flow) => _stage.TakeStepsAsync(flow, async (step, number) =>
    {
        if (step.Acts is not [Act.LockedWrites])
            return await Task.WhenAll(step.Acts.Select(act => _states[step.State].RunAsync(act, number)));

        // The three writers do the same, so their order does not matter.
        await Task.WhenAll(Self.WriteLocked(step.State, number), Self.WriteLocked(step.State, number), WriteLocked(step.State, number));
        return [];
    });

    public Task RunBeside(int flow) => Run(flow);

    public Task Begin(int flow)
    {
        switch (_stage.Round.Flows[flow])
        {
            case Origin.CallToItself: return _stage.Script.IsReentrant ? Self.Run(flow) : Self.RunBeside(flow);
            case Origin.InterleavingCall: return Run(flow);
            case Origin.BackgroundLoop: _ = Run(flow); break;
            case Origin.Timer:
                this.RegisterGrainTimer(() => Run(flow), new(TimeSpan.Zero, Timeout.InfiniteTimeSpan) { Interleave = true });
                break;
        }

        return Task.CompletedTask;
    }

    public async Task WriteLocked(int state, int number)
    {
        await _lock.WaitAsync();
        await _states[state].RunAsync(Act.Change, number);
        _stage.Log($"  under the lock: {await _states[state].RunAsync(Act.Write, number)}");
        _lock.Release();
    }

    public async Task EndRound(bool deactivates)
    {
        foreach (IStateSlot state in _states)
            _stage.Log($"in memory: {await state.RunAsync(Act.Look, 0)}; stored: {await state.DescribeStoredAsync()}");
        if (deactivates) DeactivateOnIdle();
    }

    public void Dispose()
    {
        _lock.Dispose();
        GC.SuppressFinalize(this);
    }
}

[Reentrant, GrainType("differential.reentrant")]
public sealed class ReentrantScriptGrain(
    [PersistentState("plain", "Default")] IPersistentState<Ledger> plain,
    [PersistentState("live", "Default")] IPersistentState<LiveLedger> live,
    [PersistentState("own", "own")] IPersistentState<LiveLedger> own,
    [PersistentState("binary", "binary")] IPersistentState<LiveLedger> binary,
    IGrainContext context) : ScriptGrain(plain, live, own, binary, context);
