using System.Collections.Concurrent;
using System.Diagnostics;

namespace Quorleans.Chaos;

/// <summary>In a peak, orders arrive whether or not earlier ones have ended. Each books some seats, and retries the failed ones.</summary>
internal sealed class Peaks(Api api, Log log) : Workload("peaks", log)
{
    private const int SeatsOfAnOrder = 8, Seats = 20_000, MostAttempts = 3;

    // Each open order needs a connection.
    private const int MostOpen = 2_000;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10), RetryAfter = TimeSpan.FromSeconds(1);
    private readonly ConcurrentQueue<Booking> _bookings = [];
    private readonly Log _log = log;
    private long _last;

    /// <summary>One attempt to book one seat.</summary>
    /// <param name="IsStored">True if it was acknowledged, false if it was refused, and null if the outcome is unknown.</param>
    internal readonly record struct Booking(int Seat, long Number, bool? IsStored);

    /// <inheritdoc/>
    public override bool HasClients => false;

    /// <summary>Each acknowledged booking must be stored, and no refused one. None may be stored twice, or without a request.</summary>
    public static IEnumerable<string> Check(IEnumerable<Booking> bookings, Dictionary<string, long[]> stored)
    {
        Dictionary<(string Seat, long Number), int> found = stored
            .SelectMany(static seat => seat.Value.Select(number => (seat.Key, number))).CountBy(static one => one).ToDictionary();
        foreach ((int seat, long number, bool? isStored) in bookings)
        {
            found.Remove(($"{seat}", number), out int count);
            if (count > 1) yield return $"seat {seat} has {number} more than once";
            else if (count == 0 && isStored == true) yield return $"{number} was acknowledged for seat {seat}, and is not stored";
            else if (count == 1 && isStored == false) yield return $"{number} was refused for seat {seat}, and is stored";
        }

        foreach ((string seat, long number) in found.Keys) yield return $"seat {seat} has {number}, which was not sent";
    }

    /// <summary>Carries out a peak, and waits for the retries of its orders.</summary>
    public async Task RunAsync(Step step, CancellationToken stop)
    {
        (TimeSpan time, int rate) = (step.For(10, 30), 400 + (step.First % 600));
        _log.Say($"a peak of {rate * SeatsOfAnOrder} calls a second, for {time.TotalSeconds:F1} s");
        List<Task> open = [];
        long begun = Stopwatch.GetTimestamp();
        for (int due = 0; Stopwatch.GetElapsedTime(begun) < time && !stop.IsCancellationRequested; await Pause.ForAsync(Tick, stop))
        {
            open.RemoveAll(static order => order.IsCompletedSuccessfully);
            for (; due < Stopwatch.GetElapsedTime(begun).TotalSeconds * rate; due++)
                if (open.Count < MostOpen) open.Add(OrderAsync(stop));
        }

        await Task.WhenAll(open);
    }

    /// <inheritdoc/>
    public override Task StepAsync(int client) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override async Task CheckAsync()
    {
        if (_bookings.IsEmpty) return;
        int refused = _bookings.Count(static one => one.IsStored == false);
        int unknown = _bookings.Count(static one => one.IsStored is null);
        _log.Say($"peaks: {refused} calls were refused, and {unknown} have an unknown outcome");
        Report(Check(_bookings, await api.AskAsync<Dictionary<string, long[]>>("/stored/seat")));
    }

    // Each attempt has a number of its own, so a later success cannot hide the effect of a refused one.
    private async Task OrderAsync(CancellationToken stop)
    {
        int first = Random.Shared.Next(Seats - SeatsOfAnOrder);
        int[] seats = [.. Enumerable.Range(first, SeatsOfAnOrder)];
        for (int attempt = 0; attempt < MostAttempts && seats.Length > 0 && !stop.IsCancellationRequested; attempt++)
        {
            if (attempt > 0) await Pause.ForAsync(RetryAfter * (0.5 + Random.Shared.NextDouble()), stop);
            long number = Interlocked.Increment(ref _last);
            (bool isShed, bool?[]? results) = await api.OfferAsync<bool?[]>($"/seats/{number}", seats.Select(static seat => $"{seat}"));
            if (isShed) _log.Count("request shed");
            Booking[] bookings = [.. seats.Select((seat, i) => new Booking(seat, number, isShed ? false : results?[i]))];
            foreach (Booking booking in bookings)
            {
                _bookings.Enqueue(booking);
                if (booking.IsStored == true) Acknowledge();
            }

            seats = [.. from booking in bookings where booking.IsStored != true select booking.Seat];
        }
    }
}
