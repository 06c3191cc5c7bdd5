// The program that run.sh builds with the packages. It counts its own starts.
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.UseOrleans(silo => silo.UseQuorleans());
using IHost host = builder.Build();
await host.StartAsync();
Console.WriteLine($"The counter is {await host.Services.GetRequiredService<IGrainFactory>().GetGrain<ICounter>("visits").AddAsync()}.");
await host.WaitForShutdownAsync();

public interface ICounter : IGrainWithStringKey
{
    Task<int> AddAsync();
}

public sealed class Counter([PersistentState("counter")] IPersistentState<Count> state) : Grain, ICounter
{
    public async Task<int> AddAsync()
    {
        state.State.Value++;
        await state.WriteStateAsync();
        return state.State.Value;
    }
}

[GenerateSerializer]
public sealed class Count
{
    [Id(0)] public int Value { get; set; }
}
