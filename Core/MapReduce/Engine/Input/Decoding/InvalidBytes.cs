using System.Text;

namespace Quorleans.MapReduce.Engine;

/// <summary>Replaces bytes that are not valid in an encoding by U+FFFD, and counts them.</summary>
internal sealed class InvalidBytes : DecoderFallback
{
    /// <summary>Their number.</summary>
    public long Count { get; private set; }

    public override int MaxCharCount => 1;

    public override DecoderFallbackBuffer CreateFallbackBuffer() => new Buffer(this);

    private sealed class Buffer(InvalidBytes all) : DecoderFallbackBuffer
    {
        private int _left;

        public override int Remaining => _left;

        public override bool Fallback(byte[] bytesUnknown, int index)
        {
            all.Count += bytesUnknown.Length;
            _left = 1;
            return true;
        }

        public override char GetNextChar()
        {
            if (_left == 0) return '\0';
            _left = 0;
            return '\uFFFD';
        }

        public override bool MovePrevious() => false;

        public override void Reset() => _left = 0;
    }
}
