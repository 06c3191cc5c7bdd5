using Orleans.Placement;
using Orleans.Streams;
using Quorleans.Providers;

namespace Quorleans.Benchmarks.Carts;

public interface ICartGrain : IGrainWithStringKey
{
    Task RunAsync(Work work);

    Task<int> GetProcessAsync();
}

[GenerateSerializer]
public sealed class Cart
{
    [Id(0)] public string Customer { get; set; } = "";

    [Id(1)] public DateTime Changed { get; set; }

    [Id(2)] public List<CartLine> Lines { get; set; } = [];
}

[GenerateSerializer]
public sealed record CartLine(Guid Product, string Name, int Quantity, decimal Price);

public abstract class CartGrain(IPersistentState<Cart> cart) : Grain, ICartGrain
{
    private const int Lines = 5;
    private static readonly string Text = new('x', 1000);
    private long _sent;
    private bool _isUsed;

    private IAsyncStream<CartEvent> Stream => field ??= StreamOf(Events.Quorleans);

    private IAsyncStream<CartEvent> MemoryStream => field ??= StreamOf(Events.Memory);

    public Task<int> GetProcessAsync() => Task.FromResult(Environment.ProcessId);

    public async Task RunAsync(Work work)
    {
        if (work == Work.Read) await cart.ReadStateAsync();
        if (work == Work.WriteWithOutbox) cart.AddToOutbox(Stream, NextEvent());
        if (work == Work.Activate && (_isUsed || !cart.RecordExists)) throw new InvalidOperationException("The cart was not cold.");
        _isUsed = true;
        if (work is Work.Write or Work.WriteAndLeave or Work.WriteWithOutbox or Work.WriteThenSend)
        {
            Change(cart.State);
            await cart.WriteStateAsync();
        }

        if (work == Work.WriteAndLeave) DeactivateOnIdle();
        if (work is Work.Send or Work.WriteThenSend) await Stream.OnNextAsync(NextEvent());
        if (work == Work.SendInMemory) await SendInMemoryAsync(NextEvent());
    }

    private void Change(Cart state)
    {
        (state.Customer, state.Changed) = (this.GetPrimaryKeyString(), DateTime.UtcNow);
        while (state.Lines.Count < Lines) state.Lines.Add(new CartLine(Guid.NewGuid(), "Green tea, 250 g", 1, 7.95m));
        state.Lines[0] = state.Lines[0] with { Quantity = state.Lines[0].Quantity + 1 };
    }

    private async Task SendInMemoryAsync(CartEvent next)
    {
        while (true)
        {
            try
            {
                await MemoryStream.OnNextAsync(next);
                return;
            }
            catch (InvalidOperationException)
            {
                // Its queue is full.
                await Task.Delay(TimeSpan.FromMilliseconds(10));
            }
        }
    }

    private CartEvent NextEvent() => new(++_sent, Text);

    private IAsyncStream<CartEvent> StreamOf(string provider) =>
        this.GetStreamProvider(provider).GetStream<CartEvent>(Events.Namespace, this.GetPrimaryKeyString());
}

[PreferLocalPlacement]
public sealed class LocalCartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : CartGrain(cart);

[StateLeaderPlacement]
public sealed class LeaderCartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : CartGrain(cart);
