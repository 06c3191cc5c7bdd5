using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>Describes an operation on a key: an entry of <see cref="OperationTable"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record OperationInfo
{
    /// <summary>The kind.</summary>
    public OperationKind Kind { get; internal init; }

    /// <summary>Its name in histories and transactions' results.</summary>
    public required string Name { get; init; }

    /// <summary>Its name in the console. Default: <see cref="Name"/>.</summary>
    public string Command { get => field ?? Name; init; }

    /// <summary>One sentence for help texts that describes its effect.</summary>
    public required string Summary { get; init; }

    /// <summary>The name of its number, such as EXPECTED-VERSION; null if it takes none.</summary>
    public string? Number { get; init; }

    /// <summary>The number if none is given in the console; null: it must be given.</summary>
    public long? DefaultNumber { get; init; }

    /// <summary>The name of its bytes, such as VALUE; null if it takes none.</summary>
    public string? Value { get; init; }

    /// <summary>Checks the number: returns null or the error message. Default: the number must not be negative.</summary>
    public Func<long, string?>? CheckNumber { get; init; }

    /// <summary>
    /// The first format of a batch that may contain it. <see cref="ClusterFormats.WriteBatches"/> has the cluster version of each format. Operations from <see cref="KeyValueCodec.UniformVersion"/> on encode
    /// their arguments alike.
    /// </summary>
    public byte Format { get; init; } = KeyValueCodec.FirstVersion;

    /// <summary>The length of its bytes, if it is fixed.</summary>
    public int? ValueBytes { get; init; }

    /// <summary>Whether only groups send it, and never clients.</summary>
    public bool IsInternal { get; init; }

    /// <summary>Whether it is logged. Otherwise it only reads.</summary>
    public bool IsWrite { get; init; } = true;

    /// <summary>Whether transactions may contain it.</summary>
    public bool IsStep { get; init; } = true;

    /// <summary>Whether it only removes data, so that it is accepted on a full disk.</summary>
    public bool FreesSpace { get; init; }

    /// <summary>Whether its outcome depends on the key's current value, and not only on the key's version.</summary>
    public bool UsesValue { get; init; }

    /// <summary>Whether it can fail for a reason other than the length of a value. A transaction fails as a whole if one of its operations does.</summary>
    public bool MayFail { get; init; }

    /// <summary>Whether a successful result contains a value.</summary>
    public bool ReturnsValue { get; init; }

    /// <summary>The maximum length of the value that it returns; null: it returns the key's current value.</summary>
    public int? ResultBytes { get; init; }

    /// <summary>Whether a successful result contains a version.</summary>
    public bool ReturnsVersion { get; init; } = true;

    /// <summary>
    /// Whether histories record an empty output if it was executed, and none if its condition was not met. Operations that return a value record that value. Put, append and delete record nothing.
    /// </summary>
    public bool ReportsSuccess => IsWrite && !ReturnsValue && Format >= KeyValueCodec.UniformVersion;

    /// <summary>The name of the result's flag in JSON, such as <c>found</c>; null if the operation always has an effect.</summary>
    public string? Flag { get; init; }

    /// <summary>The reason when the flag is false, such as <c>no such key</c>.</summary>
    public string? Unmet { get; init; }

    /// <summary>Its syntax in the console: <c>cas KEY EXPECTED-VERSION VALUE</c>.</summary>
    public string Usage => $"{Command} KEY{(Number is null ? "" : DefaultNumber is null ? " " + Number : $" [{Number}]")}{(Value is null ? "" : " " + Value)}";

    /// <summary>Examples for the console's help.</summary>
    public IReadOnlyList<string> Examples { get; init; } = [];
}
