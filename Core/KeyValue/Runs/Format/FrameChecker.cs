namespace Quorleans.KeyValue.Runs;

/// <summary>Checks the blocks of a run whose bytes arrive in pieces of any size, without keeping them.</summary>
internal sealed class FrameChecker(RunInfo info)
{
    private int _at, _length;
    private uint _crc, _word;

    public RunInfo Info => info;

    /// <summary>The offset of the first block that has not passed the check.</summary>
    public long Checked { get; private set; }

    /// <returns>False if the block at <see cref="Checked"/> is damaged or lies beyond the run's end.</returns>
    public bool Accept(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (_at == 0) _crc = BlockFrame.Seed(info.Salt, Checked);
            bool inHeader = _at < BlockFrame.HeaderBytes;
            bool inContent = !inHeader && _at < _length - sizeof(uint);
            int count = inContent ? Math.Min(bytes.Length, _length - sizeof(uint) - _at) : 1;
            if (inHeader || inContent) _crc = Crc32C.Update(_crc, bytes[..count]);
            if (!inContent) _word = (_word >> 8) | ((uint)bytes[0] << 24);
            bytes = bytes[count..];
            _at += count;
            if (_at == BlockFrame.HeaderBytes)
            {
                _length = BlockFrame.LengthOf(_word);
                if (_length < BlockFrame.Overhead || _length > info.Length - Checked) return false;
            }
            else if (_at == _length)
            {
                if (_word != _crc) return false;
                Checked += _length;
                _at = 0;
            }

            if (Checked + _at > info.Length) return false;
        }

        return true;
    }
}
