using Microsoft.AspNetCore.SignalR;

namespace Quorleans.Samples.Shop;

/// <summary>Tells open pages about their customer's orders. Each customer is a group, because customers do not log in.</summary>
public sealed class OrderHub : Hub
{
    /// <summary>Lets the caller follow a customer instead of the previous one.</summary>
    public async Task Follow(string customer)
    {
        if (Context.Items.Remove(nameof(Follow), out object? previous))
            await Groups.RemoveFromGroupAsync(Context.ConnectionId, (string)previous!);
        await Groups.AddToGroupAsync(Context.ConnectionId, customer);
        Context.Items[nameof(Follow)] = customer;
    }
}
