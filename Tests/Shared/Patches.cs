namespace Quorleans.Tests.Shared;

/// <summary>A patch with each kind of instruction, for stored data that must open in every later version.</summary>
public static class Patches
{
    public const string Base = """[{"$id":"1"},{"$id":"2"}]""", Result = """[0,{"$id":"2"},{"$id":"3"}]""";

    public static byte[] Bytes => Convert.FromHexString("d11b6ecf2728000c5b302c06026104");
}
