using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Quorleans.Benchmarks.Carts;

/// <summary>Sums the store's counters in this process.</summary>
internal sealed class Counters : IDisposable
{
    private readonly MeterListener _listener = new();
    private readonly ConcurrentDictionary<string, long> _sums = [];

    public Counters()
    {
        _listener.InstrumentPublished = static (instrument, listener) =>
        {
            bool isCounter = instrument is Counter<long> or ObservableCounter<long>;
            if (isCounter && instrument.Meter.Name == "Quorleans") listener.EnableMeasurementEvents(instrument);
        };
        _listener.SetMeasurementEventCallback<long>((instrument, count, _, _) =>
        {
            if (instrument.IsObservable) _sums[instrument.Name] = count;
            else _sums.AddOrUpdate(instrument.Name, static (_, first) => first, static (_, sum, added) => sum + added, count);
        });
        _listener.Start();
    }

    public IReadOnlyDictionary<string, long> Read()
    {
        _listener.RecordObservableInstruments();
        return _sums;
    }

    public void Dispose() => _listener.Dispose();
}
