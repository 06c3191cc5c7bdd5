using System.Buffers;
using System.Globalization;
using System.Text;
using Newtonsoft.Json;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Collects the JSON of one state as UTF-8, and stops its writer at a limit.</summary>
/// <remarks>
/// A large state is written twice: the first time only to count its bytes, and then into an array of that size.
/// So is a state for whose buffer its <see cref="WriteTurn"/> has no room.
/// </remarks>
/// <param name="mostBytes">The limit.</param>
internal sealed class JsonOutput(long mostBytes) : TextWriter(CultureInfo.InvariantCulture)
{
    /// <summary>The size from which a state is counted first.</summary>
    public const int LargeBytes = 4 << 20;

    private const int BufferLength = 16 << 10;

    // The shared pool keeps an array of each size for every thread: over 100 MB after a burst on thirty threads.
    private static readonly ArrayPool<byte> LargeArrays = ArrayPool<byte>.Create(LargeBytes, Math.Clamp(Environment.ProcessorCount, 2, 8));

    // An instance takes the thread's buffer, because a getter or a proof may begin another one.
    [ThreadStatic] private static char[]? _spare;
    private char[] _buffer = Atomic.Take(ref _spare) ?? new char[BufferLength];

    // Null while it only counts.
    private byte[]? _bytes = [];
    private int _used, _length;
    private bool _isRented;

    /// <inheritdoc/>
    public override Encoding Encoding => Encoding.UTF8;

    /// <summary>Whether the state is large, and is being written for the second time.</summary>
    public bool IsCounted { get; private set; }

    /// <summary>The JSON, after <see cref="TryFinish"/>.</summary>
    public ReadOnlyMemory<byte> Bytes => _bytes.AsMemory(0, _length);

    /// <inheritdoc/>
    public override void Write(char value)
    {
        if (_used == BufferLength) Spill(isLast: false);
        _buffer[_used++] = value;
    }

    /// <inheritdoc/>
    public override void Write(string? value) => Write(value.AsSpan());

    /// <inheritdoc/>
    public override void Write(char[] buffer, int index, int count) => Write(buffer.AsSpan(index, count));

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<char> buffer)
    {
        while (buffer.Length > BufferLength - _used)
        {
            int part = BufferLength - _used;
            buffer[..part].CopyTo(_buffer.AsSpan(_used));
            buffer = buffer[part..];
            _used = BufferLength;
            Spill(isLast: false);
        }

        buffer.CopyTo(_buffer.AsSpan(_used));
        _used += buffer.Length;
    }

    /// <summary>Writes a string with Json.NET's quotes and escapes, without a copy of all of it.</summary>
    public void WriteText(string text)
    {
        Write('"');
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~') && !text.AsSpan().ContainsAny('"', '\\'))
        {
            Write(text);
        }
        else
        {
            for (int at = 0; at < text.Length; at += BufferLength)
                Write(JsonConvert.ToString(text.Substring(at, Math.Min(BufferLength, text.Length - at))).AsSpan()[1..^1]);
        }

        Write('"');
    }

    /// <summary>Ends the writing.</summary>
    /// <returns>False if the state was only counted, and must be written again.</returns>
    /// <exception cref="StateTooLargeException">The JSON exceeds the limit, or its write must wait.</exception>
    public bool TryFinish()
    {
        Spill(isLast: true);
        if (_bytes is not null) return true;
        if (WriteTurn.Serializing is { } turn && !turn.TryGrow(_length))
        {
            turn.Defer(_length);
            throw new StateTooLargeException();
        }

        (_bytes, _length, IsCounted) = (GC.AllocateUninitializedArray<byte>(_length + BufferLength), 0, true);
        return false;
    }

    /// <summary>Adds bytes to the finished JSON.</summary>
    public void Insert(int at, ReadOnlySpan<byte> bytes)
    {
        if (_bytes!.Length < _length + bytes.Length) Array.Resize(ref _bytes, _length + bytes.Length);
        _bytes.AsSpan(at.._length).CopyTo(_bytes.AsSpan(at + bytes.Length));
        bytes.CopyTo(_bytes.AsSpan(at));
        _length += bytes.Length;
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (_buffer.Length > 0) (_spare, _buffer) = (_buffer, []);
        base.Dispose(disposing);
    }

    private void Spill(bool isLast)
    {
        // The halves of a surrogate pair must be encoded together.
        ReadOnlySpan<char> text = _buffer.AsSpan(0, !isLast && char.IsHighSurrogate(_buffer[^1]) ? _used - 1 : _used);
        long end = (long)_length + Encoding.UTF8.GetByteCount(text);
        if (end > Math.Min(mostBytes, Array.MaxLength - BufferLength)) throw new StateTooLargeException();
        if (end > LargeBytes && !IsCounted) MoveTo(null, isRented: false);
        else if (isLast && (_isRented || end > _bytes?.Length)) MoveTo(GC.AllocateUninitializedArray<byte>((int)end), isRented: false);
        else if (end > _bytes?.Length && IsCounted) MoveTo(new byte[Math.Min(2 * end, Array.MaxLength)], isRented: false);
        else if (end > _bytes?.Length) Grow(end);
        if (_bytes is not null) Encoding.UTF8.GetBytes(text, _bytes.AsSpan(_length));
        (_buffer[0], _used, _length) = (_buffer[^1], _used - text.Length, (int)end);
    }

    private static ArrayPool<byte> PoolOf(int length) => length > WriteTurn.SmallBytes ? LargeArrays : ArrayPool<byte>.Shared;

    private void Grow(long end)
    {
        // A write that has waited knows its size.
        WriteTurn? turn = WriteTurn.Serializing;
        int length = (int)Math.Min(turn?.NeededBytes >= end ? turn.NeededBytes : 4 * end, LargeBytes);
        if (turn?.TryGrow(length) == false) MoveTo(null, isRented: false);
        else MoveTo(PoolOf(length).Rent(length), isRented: true);
    }

    // The JSON grows in rented arrays, so a state allocates only one of its own size.
    private void MoveTo(byte[]? bytes, bool isRented)
    {
        if (bytes is not null) _bytes.AsSpan(0, _length).CopyTo(bytes);
        if (_isRented) PoolOf(_bytes!.Length).Return(_bytes);
        (_bytes, _isRented) = (bytes, isRented);
    }
}

/// <summary>The JSON of a state exceeds the limit of its <see cref="JsonOutput"/>.</summary>
internal sealed class StateTooLargeException() : Exception("The serialized state is too large.");
