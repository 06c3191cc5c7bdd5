using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// All comparisons and operations of a well-formed transaction, for callers that only need the keys and how they are used. A comparison appears as a
/// <see cref="OperationKind.Get"/> of its key.
/// </summary>
/// <param name="body">The encoded transaction.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct TransactionAccesses(ReadOnlySpan<byte> body)
{
    private TransactionReader _reader = new(body);
    private int _part = -1;
    private int _left;

    /// <summary>The current operation.</summary>
    public OperationView Current { get; private set; }

    /// <summary>Reads the next operation.</summary>
    /// <returns>False at the end.</returns>
    public bool MoveNext()
    {
        while (_left == 0)
        {
            if (++_part == TransactionReader.Parts) return false;
            _left = _reader.Count();
        }

        _left--;
        if (_part == 0)
        {
            _reader.ReadCompare(out TransactionCompareView compare);
            Current = new OperationView { Kind = OperationKind.Get, Key = compare.Key };
        }
        else
        {
            _reader.ReadStep(out OperationView step);
            Current = step;
        }

        return true;
    }

    /// <summary>Makes <c>foreach</c> possible.</summary>
    public readonly TransactionAccesses GetEnumerator() => this;
}
