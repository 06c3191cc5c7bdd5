using System.Diagnostics;
using Orleans.Placement;
using Orleans.Streams;
using Quorleans.Providers;

namespace Quorleans.Benchmarks.Carts;

public interface ICartGrain : IGrainWithStringKey
{
    Task RunAsync(Work work, int lines);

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
    // A cart that grows or shrinks stays this near to its number of lines. So one write in twenty undoes the others.
    private const int Slack = 10;
    private const int EventCharacters = 1000;

    // The numbers of its events keep rising after the cart has moved.
    private long _sent = DateTime.UtcNow.Ticks;
    private bool _isUsed;

    private IAsyncStream<CartEvent> Stream => field ??= StreamOf(Events.Durable);

    private IAsyncStream<CartEvent> MemoryStream => field ??= StreamOf(Events.Memory);

    public Task<int> GetProcessAsync() => Task.FromResult(Environment.ProcessId);

    public async Task RunAsync(Work work, int lines)
    {
        if (work == Work.ActivateAndLeave)
        {
            if (!cart.RecordExists) throw new InvalidOperationException("The cart has no state.");
            DeactivateOnIdle();
            return;
        }

        if (work == Work.Read) await cart.ReadStateAsync();
        if (work == Work.WriteWithOutbox) cart.AddToOutbox(Stream, NextEvent());
        if (work == Work.Activate && (_isUsed || !cart.RecordExists)) throw new InvalidOperationException("The cart was not cold.");
        _isUsed = true;
        if (work is not (Work.Read or Work.Activate or Work.Send or Work.SendInMemory))
        {
            Change(cart.State, work, lines);
            await cart.WriteStateAsync();
        }

        if (work == Work.WriteAndLeave) DeactivateOnIdle();
        if (work is Work.Send or Work.WriteThenSend) await Stream.OnNextAsync(NextEvent());
        if (work == Work.SendInMemory) await SendInMemoryAsync(NextEvent());
    }

    internal static CartLine NewLine()
    {
        Span<byte> product = stackalloc byte[16];
        Random random = Random.Shared;
        random.NextBytes(product);
        return new CartLine(new Guid(product), random.GetHexString(16), random.Next(1, 10), random.Next(100, 1000) * 0.01m);
    }

    private void Change(Cart state, Work work, int size)
    {
        (state.Customer, state.Changed) = (this.GetPrimaryKeyString(), DateTime.UtcNow);
        List<CartLine> lines = state.Lines;
        if (lines.Count == 0 || work == Work.ReplaceLines)
        {
            lines.Clear();
            Fill(size);
        }
        else if (work == Work.AppendLine)
        {
            if (lines.Count < size + Slack) lines.Add(NewLine());
            else lines.RemoveRange(size - Slack, 2 * Slack);
        }
        else if (work == Work.RemoveFirstLine)
        {
            if (lines.Count > size - Slack) lines.RemoveAt(0);
            else Fill(size + Slack);
        }
        else lines[0] = lines[0] with { Quantity = lines[0].Quantity + 1 };

        void Fill(int count)
        {
            while (lines.Count < count) lines.Add(NewLine());
        }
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

    // The store compresses its files, so a repeated text would cost it less than real events do.
    private CartEvent NextEvent() => new(++_sent, Random.Shared.GetHexString(EventCharacters), Stopwatch.GetTimestamp());

    private IAsyncStream<CartEvent> StreamOf(string provider) =>
        this.GetStreamProvider(provider).GetStream<CartEvent>(Events.Namespace, this.GetPrimaryKeyString());
}

[PreferLocalPlacement]
public sealed class LocalCartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : CartGrain(cart);

[StateLeaderPlacement]
public sealed class LeaderCartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : CartGrain(cart);
