namespace Quorleans.Tests.Shared;

/// <summary>Reads and sets the modes of files as <c>chmod</c> writes them, such as <c>600</c>. Skips the test on Windows.</summary>
internal static class FileModes
{
    public static string Of(string path)
    {
        if (!OperatingSystem.IsWindows()) return Convert.ToString((int)File.GetUnixFileMode(path), 8);
        throw NoModes();
    }

    public static void Set(string path, string mode)
    {
        if (OperatingSystem.IsWindows()) throw NoModes();
        File.SetUnixFileMode(path, (UnixFileMode)Convert.ToInt32(mode, 8));
    }

    /// <summary>The files and folders in a folder, at any depth, to which other users have any right.</summary>
    public static string[] FindShared(string folder) =>
    [
        .. Directory.EnumerateFileSystemEntries(folder, "*", new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = 0 })
            .Where(static path => !Of(path).EndsWith("00", StringComparison.Ordinal)),
    ];

    private static Xunit.Sdk.SkipException NoModes() => Xunit.Sdk.SkipException.ForSkip("Windows has no file modes.");
}
