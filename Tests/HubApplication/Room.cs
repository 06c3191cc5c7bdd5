using Microsoft.AspNetCore.SignalR;

namespace Quorleans.HubApplication;

/// <summary>The hub on Quorleans' backplane.</summary>
public class Room : Hub
{
    public async Task<string> Join(string group)
    {
        await Groups.AddToGroupAsync(Context.ConnectionId, group);
        return Context.ConnectionId;
    }

    public async Task Echo(int count, int size)
    {
        for (int i = 0; i < count; i++)
            await Clients.Caller.SendAsync("note", new Note { Tag = "echo", Number = i, Padding = new string('x', size) });
    }
}

/// <summary>A second hub on the same backplane.</summary>
public sealed class OtherRoom : Room;

/// <summary>The same hub on Microsoft's Redis backplane.</summary>
public sealed class RedisRoom : Room;
