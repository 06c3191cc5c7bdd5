using System.Globalization;
using System.Text;

namespace Quorleans.MapReduce;

/// <summary>An order that may take different keys as equal, such as "Tea" and "tea". A hash of their bytes would separate them.</summary>
internal interface ITypedOrder : IKeyComparer
{
    /// <summary>False if only keys with the same bytes are known to be equal.</summary>
    bool MayJoinKeys { get; }

    /// <summary>Sends equal keys to one reduce task. Null if the job keeps the hash of the bytes.</summary>
    IPartitioner? Partitioner { get; }
}

/// <summary>Compares keys as their type does.</summary>
internal sealed class TypedOrder<TKey>(IComparer<TKey> order, KeyForm<TKey> form) : ITypedOrder
{
    private readonly ICodec<TKey> _keys = form.Codec;

    public bool MayJoinKeys
    {
        get
        {
            bool isNatural = ReferenceEquals(order, Comparer<TKey>.Default) && FieldParsers.IsScalar(typeof(TKey));
            return !isNatural && !ReferenceEquals(order, StringComparer.Ordinal);
        }
    }

    public IPartitioner? Partitioner
    {
        get
        {
            if (ReferenceEquals(order, StringComparer.OrdinalIgnoreCase)) return new CaseFoldingPartitioner((ICodec<string>)_keys);

            // A culture's sort keys cannot be hashed, because they differ between the ICU libraries of two nodes.
            bool ignoresDifferences = order is StringComparer text
                && StringComparer.IsWellKnownCultureAwareComparer(text, out _, out CompareOptions options)
                && options != CompareOptions.None;

            // Most other orders only reverse the keys. Released jobs with such an order must keep their files and their parallelism.
            return ignoresDifferences || form.UsesLayouts ? new SinglePartitioner() : null;
        }
    }

    public int Compare(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => order.Compare(_keys.Read(left), _keys.Read(right));
}

internal sealed class SinglePartitioner : IPartitioner
{
    public int Partition(ReadOnlySpan<byte> key, int partitions) => 0;
}

/// <summary>Hashes a text in lower case, so keys in lower case have the same partition as without this class.</summary>
internal sealed class CaseFoldingPartitioner(ICodec<string> keys) : IPartitioner
{
    public int Partition(ReadOnlySpan<byte> key, int partitions)
    {
        // The comparer goes by upper case, in which σ and ς are one letter.
        string folded = (keys.Read(key) ?? "").ToUpperInvariant().ToLowerInvariant();
        return HashPartitioner.Instance.Partition(Encoding.UTF8.GetBytes(folded), partitions);
    }
}
