using System.ComponentModel;

namespace Quorleans.KeyValue;

/// <summary>
/// Reads a transaction's body part by part without copying: the comparisons, the operations that run if all are true, and those that run otherwise. For each
/// part call <see cref="Count"/> and then read that many elements.
/// </summary>
/// <param name="body">The encoded transaction.</param>
/// <param name="start">The start position: a <see cref="Position"/> of another reader of the same body.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public ref struct TransactionReader(ReadOnlySpan<byte> body, int start = 0)
{
    /// <summary>The number of parts.</summary>
    public const int Parts = 3;

    private readonly int _start = start;
    private PayloadReader _reader = new(body[start..]);

    /// <summary>The position of the next read.</summary>
    public readonly int Position => _start + _reader.Position;

    /// <summary>Whether all was read, and nothing failed.</summary>
    public readonly bool AtEnd => _reader.AtEnd;

    /// <summary>The name of a part, for messages.</summary>
    /// <param name="part">0 to 2.</param>
    public static string PartName(int part) => part switch { 0 => "compare", 1 => "then", _ => "else" };

    /// <summary>The number of comparisons or steps that follow; 0 after a failure. Do not allocate by it, because it is not validated yet.</summary>
    public int Count() => (int)_reader.Varint(int.MaxValue);

    /// <summary>Skips the parts before one. Only for a reader at the beginning of a well-formed transaction.</summary>
    /// <param name="part">The part: 0 to 2.</param>
    /// <returns>Its number of elements.</returns>
    internal int SkipTo(int part)
    {
        for (int before = 0; before < part; before++)
        {
            int count = Count();
            for (int i = 0; i < count; i++)
            {
                if (before == 0) ReadCompare(out _);
                else ReadStep(out _);
            }
        }

        return Count();
    }

    /// <summary>Reads a comparison.</summary>
    /// <param name="compare">The comparison.</param>
    /// <returns>Null, or what is wrong with it.</returns>
    public string? ReadCompare(out TransactionCompareView compare)
    {
        compare = new TransactionCompareView
        {
            Key = _reader.Bytes(), Target = (CompareTarget)_reader.Byte(), Operator = (CompareOperator)_reader.Byte(),
        };
        if (!_reader.Failed && compare.Target is not (CompareTarget.Version or CompareTarget.Value)) return $"{(byte)compare.Target} is nothing to compare";
        if (!_reader.Failed && compare.Operator is CompareOperator.None or > CompareOperator.Greater) return $"{(byte)compare.Operator} is not an operator";
        if (compare.Target == CompareTarget.Version) compare.Version = _reader.Varint();
        else compare.Value = _reader.Bytes();
        return Problem();
    }

    /// <summary>Reads a step.</summary>
    /// <param name="step">The step.</param>
    /// <returns>Null, or what is wrong with it.</returns>
    public string? ReadStep(out OperationView step)
    {
        step = new OperationView { Kind = (OperationKind)_reader.Byte() };
        if (OperationTable.Find(step.Kind) is not { IsStep: true } info) return Problem() ?? $"{(byte)step.Kind} is not an operation of a transaction";
        step.Key = _reader.Bytes();
        string? problem = _reader.Arguments(info, out long number, out ReadOnlySpan<byte> value);
        step.Number = number;
        step.Value = value;
        return problem ?? Problem();
    }

    private readonly string? Problem() => _reader.Failed ? "the transaction ends within it, or a number is out of range" : null;
}
