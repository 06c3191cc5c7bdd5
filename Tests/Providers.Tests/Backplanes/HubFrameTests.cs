using Quorleans.Providers.SignalR;

namespace Quorleans.Providers.Tests.Backplanes;

public sealed class HubFrameTests
{
    // Processes of different releases exchange these bytes in a rolling upgrade.
    private const string Example = "03 0148 00 01 026700 01 026300 01 046A736F6E 02 7B7D";

    [Fact]
    public void Frame_HasItsDocumentedBytes()
    {
        HubFrame frame = new(FrameKind.Groups, "H") { Names = ["g"], Excluded = ["c"], Payloads = [new("json", "{}"u8.ToArray())] };

        Assert.Equal(Example.Replace(" ", "", StringComparison.Ordinal), Convert.ToHexString(frame.Encode()));
    }

    [Fact]
    public void Names_ArriveUnchanged_AlsoIfTheyAreEmptyOrCutInsideOfAnEmoji()
    {
        string[] names = ["", "room\ud83d", "room\ufffd", "Zürich"];

        Assert.Equal(names, HubFrame.Decode(new HubFrame(FrameKind.Groups, "H") { Names = names }.Encode()).Names);
    }

    [Fact]
    public void FieldsOfALaterRelease_AreIgnored()
    {
        byte[] bytes = Convert.FromHexString(Example.Replace(" ", "", StringComparison.Ordinal));

        Assert.Equal(bytes, HubFrame.Decode([.. bytes, 1, 2, 3]).Encode());
    }
}
