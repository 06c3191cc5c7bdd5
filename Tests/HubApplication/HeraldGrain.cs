using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using Orleans.Placement;

namespace Quorleans.HubApplication;

public interface IHeraldGrain : IGrainWithGuidKey
{
    Task Send(string sending);

    Task SayFarewellAtStop();
}

/// <summary>An ordinary grain that sends to a hub.</summary>
[PreferLocalPlacement]
public sealed class HeraldGrain(IHubContext<Room> hub) : Grain, IHeraldGrain
{
    private bool _saysFarewell;

    public async Task Send(string sending)
    {
        Sending notes = JsonSerializer.Deserialize<Sending>(sending)!;
        for (int i = 0; i < notes.Count; i++) await HubRoutes.SendAsync(hub.Clients, notes, notes.First + i);
    }

    public Task SayFarewellAtStop()
    {
        _saysFarewell = true;
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _saysFarewell ? HubRoutes.SendAsync(hub.Clients, new Sending("All", "farewell"), 0) : Task.CompletedTask;
}
