using System.Diagnostics;
using System.Runtime.Serialization;
using Newtonsoft.Json;

namespace Quorleans.Providers.Tests.Differential;

/// <summary>A state with only data, for which the provider's serializer has a faster path.</summary>
[GenerateSerializer, Alias("differential.Ledger")]
public class Ledger
{
    [Id(0)] public int Total { get; set; }

    [Id(1)] public List<int> Entries { get; set; } = [];

    [Id(2)] public int Stamps { get; set; }

    public override string ToString() => $"total {Total}, entries [{string.Join(' ', Entries)}], stamps {Stamps}";
}

/// <summary>A state with members that depend on the time or are not stored, and with serialization callbacks.</summary>
[GenerateSerializer, Alias("differential.LiveLedger")]
public sealed class LiveLedger : Ledger
{
    public const string Refusal = "The ledger is inconsistent.";

    [Id(0)] public long Opened { get; set; } = Stopwatch.GetTimestamp();

    [Id(1)] public int Saves { get; set; }

    public TimeSpan Age => Stopwatch.GetElapsedTime(Opened);

    [JsonIgnore][field: NonSerialized] public int Cached { get; set; }

    [JsonIgnore][field: NonSerialized] public bool IsUnwritable { get; set; }

    [JsonIgnore][field: NonSerialized] public TaskCompletionSource? Serialized { get; set; }

    public override string ToString() => $"{base.ToString()}, saves {Saves}, cached {Cached}, unwritable {IsUnwritable}";

    [OnSerializing]
    private void BeforeWrite(StreamingContext _)
    {
        if (IsUnwritable) throw new InvalidDataException(Refusal);
        Saves++;
        Serialized?.TrySetResult();
    }

    [OnDeserialized]
    private void AfterRead(StreamingContext _) => Cached = Entries.Sum();
}
