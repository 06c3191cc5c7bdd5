using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json;
using Orleans.Core;
using Orleans.Storage;

namespace Quorleans.Providers.Tests.Differential;

/// <summary>An application's serializer. Each of its calls is a part of the result, so hidden work is a difference.</summary>
internal sealed class LoggingSerializer(Stage stage) : IGrainStorageSerializer
{
    public BinaryData Serialize<T>(T? input)
    {
        stage.Log($"  serializes {input}");
        return new BinaryData(JsonConvert.SerializeObject(input));
    }

    public T? Deserialize<T>(BinaryData input)
    {
        stage.Log("  deserializes");
        return JsonConvert.DeserializeObject<T>(input.ToString());
    }
}

/// <summary>An application's scoped factory. It puts the key of its first grain into the names of states.</summary>
internal sealed class TenantStateFactory(Stage stage) : PersistentStateFactory, IPersistentStateFactory
{
    private string? _tenant;

    IPersistentState<T> IPersistentStateFactory.Create<T>(IGrainContext context, IPersistentStateConfiguration config)
    {
        if (!stage.Script.Stamps) return Create<T>(context, config);
        IGrainStorage storage = context.ActivationServices.GetRequiredKeyedService<IGrainStorage>(config.StorageName);
        StampedState<T> state = new(GetFullStateName(context, config), context, storage);
        context.ObservableLifecycle.Subscribe(config.StateName, GrainLifecycleStage.SetupState, _ => state.ReadStateAsync());
        return state;
    }

    protected override string GetFullStateName(IGrainContext context, IPersistentStateConfiguration cfg) =>
        $"{_tenant ??= context.GrainId.Key.ToString()}-{cfg.StateName}";

    private sealed class StampedState<T>(string name, IGrainContext context, IGrainStorage storage)
        : StateStorageBridge<T>(name, context, storage), IPersistentState<T>
    {
        Task IStorage.WriteStateAsync()
        {
            if (State is Ledger ledger) ledger.Stamps++;
            return WriteStateAsync();
        }
    }
}
