using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Quorleans.Clerk;

namespace Quorleans.Tests.Shared.Capacity;

/// <summary>
/// Data of any size whose every byte can be verified. A value follows from its key's number and from how often the key was written, so this
/// process keeps one byte for each key. Neighbouring numbers have distant keys. Only one caller at a time may use a number.
/// </summary>
internal sealed class KnownData
{
    public const int LeastValueBytes = 8, MostValueBytes = 1_000_000, KeyBytes = 13;

    private const int HeaderBytes = 5, PatternStarts = 1 << 20, Scanners = 4, Page = 10_000;
    private const uint Scatter = 0x9E3779B1, Gather = 0x0E8B2F51; // inverses modulo 2^32
    private const long Stride = 2_147_483_659; // a prime above every number of keys

    // A write whose outcome is unknown may still happen, so its key is not written again.
    private const byte Uncertain = 0x80, LastGeneration = 0x7E;

    private static readonly byte[] Pattern = MakePattern();
    private readonly byte[] _generations;
    private readonly int _valueBytes;

    /// <param name="bytes">The size of all values.</param>
    /// <param name="valueBytes">The size of one.</param>
    public KnownData(long bytes, int valueBytes)
    {
        _valueBytes = valueBytes;
        _generations = new byte[Math.Max(1, checked((int)(bytes / valueBytes)))];
    }

    public int Keys => _generations.Length;

    /// <summary>The size of a key with its value.</summary>
    public int ItemBytes => KeyBytes + _valueBytes;

    /// <summary>Enough callers to fill the Clerk's batches.</summary>
    public int BulkCallers => Math.Clamp((6 << 20) / _valueBytes, 4, 6144);

    /// <summary>Sets a Clerk up for bulk work, so that the node's processor and disk limit the rate, and round trips do not.</summary>
    public static void UseLargeBatches(ClerkOptions clerk) =>
        (clerk.MaxBatchesInFlight, clerk.MaxBatchOperations, clerk.MaxBatchBytes) = (4, 1024, 1 << 20);

    /// <summary>Writes each key once. A further call uses another order, so that the old values are read from all over the files.</summary>
    /// <param name="clerk">The store.</param>
    /// <param name="progress">Counts the keys.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public Task WriteAllAsync(IClerk clerk, Tally progress, CancellationToken cancellationToken)
    {
        long next = -1, stride = _generations[0] == 0 ? 1 : Stride;
        return Callers.RunAsync(BulkCallers, async (_, stop) =>
        {
            byte[] buffer = new byte[_valueBytes];
            for (long i; !stop.IsCancellationRequested && (i = Interlocked.Increment(ref next)) < Keys; progress.Add(1))
                await WriteAsync(clerk, (int)(i * stride % Keys), buffer);
        }, cancellationToken);
    }

    /// <summary>Gives a key its next value.</summary>
    /// <param name="clerk">The store.</param>
    /// <param name="number">The key's number.</param>
    /// <param name="buffer">Room for the value, which saves its allocation. It must not be used again after a failure.</param>
    /// <returns>False if the key cannot be written any more.</returns>
    /// <exception cref="ClerkException">The write has failed. Later reads take its outcome into account.</exception>
    public async ValueTask<bool> WriteAsync(IClerk clerk, int number, byte[]? buffer = null)
    {
        byte before = _generations[number];
        if (before > LastGeneration) return false;
        _generations[number] |= Uncertain;
        try
        {
            await clerk.PutAsync(KeyOf(number), Fill(buffer ?? new byte[_valueBytes], number, before + 1));
        }
        catch (ClerkException e) when (e.Outcome == OperationOutcome.DidNotHappen)
        {
            _generations[number] = before;
            throw;
        }

        _generations[number] = (byte)(before + 1);
        return true;
    }

    /// <summary>Gets a key and verifies its value.</summary>
    /// <exception cref="InvalidDataException">The key is missing, or its value is wrong.</exception>
    public async Task ReadAsync(IClerk clerk, int number)
    {
        GetResult found = await clerk.GetAsync(KeyOf(number));
        if (!found.Found) throw new InvalidDataException($"The key {NameOf(number)} is missing.");
        Verify(number, found.Value.Span);
    }

    /// <summary>Scans all keys and verifies each value.</summary>
    /// <exception cref="InvalidDataException">A key is missing, repeated or unknown, or a value is wrong.</exception>
    public async Task ReadAllAsync(IClerk clerk, Tally progress, CancellationToken cancellationToken)
    {
        long[] counts = new long[Scanners];
        await Callers.RunAsync(
            Scanners, async (part, stop) => counts[part] = await ScanAsync(clerk, part, progress, stop), cancellationToken);
        if (counts.Sum() != Keys) throw new InvalidDataException($"Scans have found {counts.Sum()} of {Keys} keys.");
    }

    /// <summary>A random number of a key that no other caller gets.</summary>
    /// <param name="caller">The caller, from 0 on.</param>
    /// <param name="callers">The number of callers; at most <paramref name="among"/>.</param>
    /// <param name="among">The numbers below this one are candidates.</param>
    public static int Pick(int caller, int callers, int among) => (Random.Shared.Next(among / callers) * callers) + caller;

    /// <summary>The key with a number.</summary>
    public static byte[] KeyOf(int number) => KeyAt(unchecked((uint)number * Scatter));

    private byte[] Fill(byte[] value, int number, int generation)
    {
        BinaryPrimitives.WriteInt32LittleEndian(value, number);
        value[HeaderBytes - 1] = (byte)generation;
        BodyOf(number, generation).CopyTo(value.AsSpan(HeaderBytes));
        return value;
    }

    private static byte[] KeyAt(uint place)
    {
        byte[] key = new byte[KeyBytes];
        "data/"u8.CopyTo(key);
        place.TryFormat(key.AsSpan(5), out _, "x8", CultureInfo.InvariantCulture);
        return key;
    }

    private static string NameOf(int number) => Encoding.UTF8.GetString(KeyOf(number));

    private static byte[] MakePattern()
    {
        byte[] pattern = new byte[PatternStarts + MostValueBytes];
        new Random(1).NextBytes(pattern);
        return pattern;
    }

    private async Task<long> ScanAsync(IClerk clerk, int part, Tally progress, CancellationToken stop)
    {
        const long Width = (1L << 32) / Scanners;
        long count = 0, last = (part * Width) - 1, end = (part + 1) * Width;
        ScanRequest request = new()
        {
            From = KeyAt((uint)(part * Width)), To = part == Scanners - 1 ? "data0"u8.ToArray() : KeyAt((uint)end), Limit = Page,
        };
        do
        {
            ScanPage page = await clerk.ScanAsync(request, stop);
            foreach (ScanItem item in page.Items)
            {
                ReadOnlySpan<byte> key = item.Key.Span;
                if (key.Length != KeyBytes || !uint.TryParse(key[5..], NumberStyles.HexNumber, CultureInfo.InvariantCulture, out uint place)
                    || place <= last || place >= end || unchecked(place * Gather) >= Keys)
                    throw new InvalidDataException($"A scan has an unknown key, or one out of order: {Encoding.UTF8.GetString(key)}.");
                last = place;
                Verify((int)unchecked(place * Gather), item.Value.Span);
            }

            count += page.Items.Count;
            progress.Add(page.Items.Count);
            request = request with { Continuation = page.Continuation };
        }
        while (request.Continuation is not null);
        return count;
    }

    private ReadOnlySpan<byte> BodyOf(int number, int generation) =>
        Pattern.AsSpan((int)(unchecked((uint)((number * 131) + generation) * Scatter) >> 12), _valueBytes - HeaderBytes);

    private void Verify(int number, ReadOnlySpan<byte> value)
    {
        int expected = _generations[number] & ~Uncertain, found = value.Length == _valueBytes ? value[HeaderBytes - 1] : -1;
        if (found < 0 || BinaryPrimitives.ReadInt32LittleEndian(value) != number
            || !value[HeaderBytes..].SequenceEqual(BodyOf(number, found)))
            throw new InvalidDataException($"The key {NameOf(number)} has a value of {value.Length} bytes that nobody has written to it.");
        if (found == expected + 1 && _generations[number] >= Uncertain) _generations[number] = (byte)found;
        else if (found != expected)
            throw new InvalidDataException($"The key {NameOf(number)} has the value of write {found}, but write {expected} was the last.");
    }
}
