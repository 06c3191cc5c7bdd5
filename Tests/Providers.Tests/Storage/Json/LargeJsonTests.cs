using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Tests.Storage.Json;

/// <summary>The memory that large states take, counted as the bytes that the thread allocates.</summary>
public sealed class LargeJsonTests(OpenSerializers serializers) : IClassFixture<OpenSerializers>
{
    private const int Size = 2 * JsonOutput.LargeBytes;

    private StateJsonSerializer Own => (StateJsonSerializer)serializers.Own;

    public static MatrixTheoryData<string, bool> Shapes => new(["text", "escapes", "bytes", "lines"], [true, false]);

    [Theory]
    [MemberData(nameof(Shapes))]
    public void State_OverTheLimit_IsRefusedBeforeItIsConverted(string shape, bool isPlain)
    {
        Large state = Make(shape, isPlain);
        Own.Serialize(new Large { Other = isPlain ? null : 1 });
        Assert.InRange(Allocated(() => Assert.Throws<StateTooLargeException>(() => Own.Serialize(state, Size / 256))), 0, Size / 2);
    }

    [Theory, Slow]
    [MemberData(nameof(Shapes))]
    public void State_AtTheLimit_IsReadBack_WithLittleMemoryBesideItself(string shape, bool isPlain)
    {
        Large state = Make(shape, isPlain);
        BinaryData json = Own.WriteAndCheck(state);
        Assert.Equal(isPlain, Own.TryWritePlain(state) is not null);
        Assert.True(json.ToMemory().Span.SequenceEqual(Own.Serialize(state, json.Length).ToMemory().Span));
        Assert.Throws<StateTooLargeException>(() => Own.Serialize(state, json.Length - 1));

        // The growing arrays of the first passes, the JSON, and nothing for the check's copy.
        if (shape == "text") Assert.InRange(Allocated(() => Own.Serialize(state)), 0, json.Length + (7 * JsonOutput.LargeBytes));
        Large copy = null!;
        Assert.InRange(Allocated(() => copy = Own.Deserialize<Large>(json)!), 0, 2.2 * Size);
        Assert.True(state.Text == copy.Text && state.Bytes.AsSpan().SequenceEqual(copy.Bytes) && state.Lines.SequenceEqual(copy.Lines));
    }

    [Fact, Slow]
    public void LongValues_AreReadBack_InUntypedAndSharedMembers()
    {
        string text = new('x', LongTexts.LeastBytes);
        object[] values = [text, new byte[LongTexts.LeastBytes], "2024-05-06T07" + text, new Dictionary<string, string> { [text] = text }];
        Assert.Equal(values, (object[])serializers.Copy(new Large { Other = values }).Other!);
    }

    [Fact]
    public void LongBytes_AreRead_WithTheEscapesOfOtherPrograms()
    {
        string json = $$"""{"Bytes":"{{new string('A', LongTexts.LeastBytes)}}\/\/\/\u002B"}""";
        Assert.Equal([0, 0xFF, 0xFF, 0xFE], Own.Deserialize<Large>(new BinaryData(json))!.Bytes![^4..]);
    }

    private static long Allocated(Action action)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    // The pattern's odd length puts a surrogate pair on the borders of buffers.
    private static Large Make(string shape, bool isPlain) => new()
    {
        Text = shape == "text" ? new('x', Size)
            : shape == "escapes" ? string.Concat(Enumerable.Repeat("é\n😀\u0001\"\\", Size / 7)) : null,
        Bytes = shape == "bytes" ? System.Security.Cryptography.RandomNumberGenerator.GetBytes(Size) : null,
        Lines = shape == "lines" ? [.. Enumerable.Repeat(new string('x', 1 << 10), Size >> 10)] : [],
        Other = isPlain ? null : 1,
    };

    private sealed class Large
    {
        public string? Text { get; set; }

        public byte[]? Bytes { get; set; }

        public List<string> Lines { get; set; } = [];

        public object? Other { get; set; }
    }
}
