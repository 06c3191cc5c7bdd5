using System.Numerics;
using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce;

/// <summary>
/// The words of a text. A word is a run of Unicode letters with the accents and vowel signs that combine with them.
/// <c>foreach (ReadOnlySpan&lt;byte&gt; word in new LetterTokens(text))</c>. Bytes that are not UTF-8 separate words.
/// </summary>
public ref struct LetterTokens
{
    private readonly ReadOnlySpan<byte> _text;
    private LetterBlocks _blocks;
    private ulong _letters;
    private int _block;
    private int _start;
    private int _length;

    /// <summary>Begins before the first word of a text.</summary>
    /// <param name="text">UTF-8.</param>
    public LetterTokens(ReadOnlySpan<byte> text)
    {
        _text = text;
        _blocks = new LetterBlocks(text);
        _block = -LetterBlocks.Bytes;
    }

    /// <summary>The word.</summary>
    public readonly ReadOnlySpan<byte> Current => _text.Slice(_start, _length);

    /// <summary>Returns this enumerator, as <c>foreach</c> requires.</summary>
    public readonly LetterTokens GetEnumerator() => this;

    /// <summary>Moves to the next word.</summary>
    /// <returns>False if there are no more words.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool MoveNext()
    {
        while (_letters == 0)
        {
            if (!NextBlock()) return false;
        }

        int first = BitOperations.TrailingZeroCount(_letters);
        _start = _block + first;
        int length = BitOperations.TrailingZeroCount(~(_letters >> first));
        int end = first + length;
        if (end < LetterBlocks.Bytes)
        {
            _letters = _letters >> end << end;
            _length = length;
            return true;
        }

        return Continue();
    }

    // The word reaches the end of its block and may continue in the next.
    private bool Continue()
    {
        while (NextBlock())
        {
            int more = BitOperations.TrailingZeroCount(~_letters);
            if (more == LetterBlocks.Bytes) continue;
            _letters = _letters >> more << more;
            _length = _block + more - _start;
            return true;
        }

        _letters = 0;
        _length = _text.Length - _start;
        return true;
    }

    private bool NextBlock()
    {
        if (_block >= _text.Length - LetterBlocks.Bytes) return false;
        _block += LetterBlocks.Bytes;
        _letters = _blocks.At(_block);
        return true;
    }
}
