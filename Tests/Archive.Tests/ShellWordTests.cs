using System.Diagnostics;
using Quorleans.Hosting;

namespace Quorleans.Archive.Tests;

/// <summary>Printed words in real shells.</summary>
public sealed class ShellWordTests
{
    [Theory]
    [InlineData("bash")]
    [InlineData("pwsh")]
    public async Task Word_ReachesTheProgram_AsItWas(string shell)
    {
        string[] folders = Environment.GetEnvironmentVariable("PATH")!.Split(Path.PathSeparator);
        Assert.SkipUnless(folders.Any(folder => File.Exists(Path.Combine(folder, shell))), $"{shell} is not installed");
        string[] words =
        [
            "", "007", "1e3", "1kb", "-a.b", "@a", "~", "*", "a:1,b:2", @"C:\My Files\key", "O'Brien", "O’Brien", "say \"a\"", "$HOME",
            "box`1[[int]]", "s3://b/p?region=r&x=y", "#ü!", "2026-10-20T14:05:30.123Z", ShellWord.OfKey("'$a\\\"\n"u8).Word,
        ];
        string line = $"printf '%s\\n' {string.Join(' ', words.Select(ShellWord.Quote))}";
        ProcessStartInfo start = new(shell, ["-c", line]) { RedirectStandardOutput = true };
        (start.Environment["POWERSHELL_TELEMETRY_OPTOUT"], start.Environment["POWERSHELL_UPDATECHECK"]) = ("1", "Off");
        using Process process = Process.Start(start)!;
        Assert.Equal(words, (await process.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken)).Split('\n')[..^1]);
    }
}
