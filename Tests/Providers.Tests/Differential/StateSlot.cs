using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Storage;

namespace Quorleans.Providers.Tests.Differential;

/// <summary>One state of a grain, whatever its class.</summary>
internal interface IStateSlot
{
    Task<string> RunAsync(Act act, int number);

    Task<string> DescribeStoredAsync();
}

/// <summary>Runs actions on a state, and describes their results.</summary>
/// <remarks>ETags are left out: those of two providers differ, and memory storage has none for a cleared state.</remarks>
internal sealed class StateSlot<T>(IPersistentState<T> state, string name, string provider, IGrainContext grain) : IStateSlot
    where T : Ledger, new()
{
    private readonly IGrainStorage _storage = grain.ActivationServices.GetRequiredKeyedService<IGrainStorage>(provider);
    private readonly string _name = grain.ActivationServices.GetRequiredService<Stage>().HasFactory ? $"{grain.GrainId.Key}-{name}" : name;
    private T? _kept;

    public async Task<string> RunAsync(Act act, int number)
    {
        try
        {
            switch (act)
            {
                case Act.Look: return $"{state.State}, exists {state.RecordExists}, is the kept one {state.State == _kept}";
                case Act.Cast: return await WriteAsBridgeAsync((StateStorageBridge<T>)state, number);
                case Act.Change: Change(state.State, number); break;
                case Act.ChangeUnstored when state.State is LiveLedger live: live.Cached += number; break;
                case Act.MakeUnwritable when state.State is LiveLedger live: live.IsUnwritable ^= true; break;
                case Act.Replace: state.State = new T { Total = number }; break;
                case Act.KeepReference: _kept = state.State; break;
                case Act.ChangeKept when _kept is not null: Change(_kept, number); break;
                case Act.Write: await state.WriteStateAsync(); break;
                case Act.Read: await state.ReadStateAsync(); break;
                case Act.Clear: await state.ClearStateAsync(); break;
                case Act.ChangeDuringWrite: await ChangeDuringWriteAsync(number); break;
                case Act.WriteFromOutside: await WriteFromOutsideAsync(number); break;
            }

            return "done";
        }
        catch (Exception e)
        {
            // Messages name the provider, and the default serializer reports a cause as text in a subclass of OrleansException.
            string type = e is QuorleansStorageException { Error: Clerk.ClerkError.Invalid } ? nameof(OrleansException) : e.GetType().Name;
            return e.GetBaseException().Message.Contains(LiveLedger.Refusal, StringComparison.Ordinal) ? $"{type} from the callback" : type;
        }
    }

    public async Task<string> DescribeStoredAsync()
    {
        GrainState<T> stored = await ReadFromOutsideAsync();
        return $"{stored.State}, exists {stored.RecordExists}";
    }

    private static void Change(T ledger, int number)
    {
        ledger.Total += number;
        ledger.Entries.Add(number);
    }

    private static async Task<string> WriteAsBridgeAsync(StateStorageBridge<T> bridge, int number)
    {
        Change(bridge.State, number);
        await bridge.WriteStateAsync();
        return $"{bridge.State}, exists {bridge.RecordExists}, own class {bridge.GetType().DeclaringType == typeof(TenantStateFactory)}";
    }

    // Only a callback shows that the write has taken its content. Without one, the change follows the write.
    private async Task ChangeDuringWriteAsync(int number)
    {
        TaskCompletionSource serialized = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (state.State is LiveLedger live) live.Serialized = serialized;
        Task write = state.WriteStateAsync();
        await Task.WhenAny(write, serialized.Task);
        Change(state.State, number);
        await write;
    }

    private async Task WriteFromOutsideAsync(int number)
    {
        GrainState<T> stored = await ReadFromOutsideAsync();
        Change(stored.State!, number);
        await _storage.WriteStateAsync(_name, grain.GrainId, stored);
    }

    private async Task<GrainState<T>> ReadFromOutsideAsync()
    {
        GrainState<T> stored = new();
        await _storage.ReadStateAsync(_name, grain.GrainId, stored);
        return stored;
    }
}
