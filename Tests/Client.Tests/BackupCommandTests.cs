using System.Diagnostics;
using System.IO.Pipes;
using System.Text;
using Quorleans.Client.Backup;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Hosting;
using Quorleans.Tests.Shared;

namespace Quorleans.Client.Tests;

/// <summary>Backups, exports, and values from files.</summary>
public sealed class BackupCommandTests : IDisposable
{
    private readonly ClientHarness _client = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("quorleans-client-").FullName;

    private string File1 => Path.Combine(_folder, "one.qbackup");

    public void Dispose()
    {
        _client.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Backup_RestoresIntoAnotherStore_WithTheSameDigest()
    {
        for (int i = 0; i < 50; i++) _client.Store[$"key{i:D2}"] = new string('v', i * 1000);
        _client.Store["$grains/{a}"] = "state";
        _client.Store["$mr-jobs/{1}"] = "job";
        Assert.Equal(0, await _client.RunAsync("backup", File1));
        string digest = _client.Out.Split("digest ")[1].Trim();
        Assert.StartsWith("ok, 51 keys saved", _client.Out, StringComparison.Ordinal);
        Assert.Equal([File1], Directory.EnumerateFiles(_folder));

        using ClientHarness other = new();
        Assert.Equal(0, await other.RunAsync("restore", File1));
        Assert.Contains($"51 keys restored, ", other.Out, StringComparison.Ordinal);
        Assert.Contains(digest, other.Out, StringComparison.Ordinal);
        Assert.Equal(("state", null), (other.Store["$grains/{a}"], other.Store["$mr-jobs/{1}"]));
        Assert.Equal(0, await other.RunAsync("backup", File1, "--overwrite", "--json"));
        Assert.Contains($"\"digest\":\"{digest}\"", other.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("backup")]
    [InlineData("export")]
    public async Task ANewFile_IsForItsOwnerAlone_AndAReplacedOneKeepsItsMode(string command)
    {
        _client.Store["a"] = "1";
        await File.WriteAllTextAsync(File1 + DurableFile.PartEnding, "left by a killed process");
        FileModes.Set(File1 + DurableFile.PartEnding, "644");
        Assert.Equal(0, await _client.RunAsync(command, File1));
        Assert.Equal("600", FileModes.Of(File1));
        foreach (string mode in (string[])["600", "640", "400"])
        {
            FileModes.Set(File1, mode);
            Assert.Equal(0, await _client.RunAsync(command, File1, "--overwrite"));
            Assert.Equal(mode, FileModes.Of(File1));
        }
    }

    [Fact]
    public async Task Backup_IntoAFolder_KeepsTheNewest_AndOtherFiles()
    {
        foreach (string name in (string[])["1990-01-01T00-00-00Z", "1990-01-02T00-00-00Z", "mine"]) await File.WriteAllTextAsync(Path.Combine(_folder, name + ".qbackup"), "");
        _client.Store["a"] = "1";
        Assert.Equal(0, await _client.RunAsync("backup", "--folder", _folder, "--keep", "2"));
        string[] left = [.. Directory.EnumerateFiles(_folder).Select(static path => Path.GetFileNameWithoutExtension(path)).Order(StringComparer.Ordinal)];
        Assert.Equal(3, left.Length);
        Assert.Equal("1990-01-02T00-00-00Z", left[0]);
        Assert.Equal("mine", left[2]);
        Assert.Equal(2, await _client.RunAsync("backup", File1, "--folder", _folder));
        Assert.Equal(2, await _client.RunAsync("backup", File1, "--keep", "2"));
        Assert.Equal(2, await _client.RunAsync("backup"));
    }

    [Fact]
    public async Task Backup_IntoAMissingFolder_NamesTheFolderAndTheWayOut()
    {
        string missing = Path.Combine(_folder, "missing");
        Assert.Equal(ExitCode.Usage, await _client.RunAsync("backup", "--folder", missing));
        Assert.Contains($"there is no folder {missing}; create it, or name another one", _client.Error, StringComparison.Ordinal);
        Assert.Equal(0, _client.Cluster.Captures);
    }

    [Fact]
    public async Task OlderBackups_AreDeleted_OnlyAfterTheNewNameIsDurable()
    {
        string old = Path.Combine(_folder, "1990-01-01T00-00-00Z.qbackup");
        await File.WriteAllTextAsync(old, "");
        _client.Context.SyncName = _ => throw new IOException("Input/output error");
        Assert.Equal(1, await _client.RunAsync("backup", "--folder", _folder, "--keep", "1"));
        Assert.Contains("cannot be written: Input/output error", _client.Error, StringComparison.Ordinal);
        Assert.True(File.Exists(old));

        List<(bool HasNew, bool HasOld)> syncs = [];
        _client.Context.SyncName = path => syncs.Add((File.Exists(path), File.Exists(old)));
        Assert.Equal(0, await _client.RunAsync("backup", "--folder", _folder, "--keep", "1", "--overwrite"));
        Assert.Equal((true, true), Assert.Single(syncs));
        Assert.False(File.Exists(old));
    }

    [Fact]
    public async Task NewBackup_IsKept_WhenOthersHaveLaterNames()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder, "9990-01-01T00-00-00Z.qbackup"), "");
        Assert.Equal(0, await _client.RunAsync("backup", "--folder", _folder, "--keep", "1"));
        Assert.NotEqual(0, new FileInfo(Assert.Single(Directory.GetFiles(_folder))).Length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Restore_KeepsAKey_ThatIsWrittenAfterTheCheck(bool expires)
    {
        (_client.Store["a"], _client.Store["$ttl/a"]) = ("monday", expires ? "5000" : null);
        Assert.Equal(0, await _client.RunAsync("backup", File1));
        using ClientHarness other = new();
        other.Store.Interloper = (_, key) => other.Store["a"] = key == "a" ? "friday" : null;
        Assert.Equal(1, await other.RunAsync("restore", File1));
        Assert.Contains("another client has written \"a\" meanwhile; its value was kept", other.Error, StringComparison.Ordinal);
        Assert.Equal("friday", other.Store["a"]);

        using ClientHarness empty = new();
        Assert.Equal(0, await empty.RunAsync("restore", File1));
        Assert.Equal(("monday", expires ? 5000 : (long?)null), (empty.Store["a"], empty.Store.TimeToLiveMs("a")));
    }

    [Theory]
    [InlineData(4096, "4103 bytes with the prefix, but the limit is 4096. Restore the backup into a new cluster")]
    [InlineData(4093, "Use a prefix of at most 3 bytes")]
    [InlineData(4089, null)]
    public async Task Restore_WritesNothing_IfAKeyIsTooLongWithThePrefix(int length, string? message)
    {
        string key = new('k', length);
        (_client.Store["a"], _client.Store[key], _client.Store[$"$ttl/{key}"]) = ("1", "2", "5000");
        Assert.Equal(0, await _client.RunAsync("backup", File1));
        Assert.Equal(message is null ? ExitCode.Ok : ExitCode.Usage, await _client.RunAsync("restore", File1, "--prefix", "monday/"));
        Assert.Equal(message is null ? "1" : null, _client.Store["monday/a"]);
        Assert.Contains(message ?? "", _client.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("Repeat", _client.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restore_WritesNothing_IfAValueIsTooLargeForTheStore()
    {
        (_client.Store["a"], _client.Store["b"]) = ("1", new string('v', (1 << 20) + 1));
        Assert.Equal(0, await _client.RunAsync("backup", File1));
        using ClientHarness other = new();
        Assert.Equal(ExitCode.Usage, await other.RunAsync("restore", File1));
        Assert.Contains("a new cluster with a larger maxValueBytes", other.Error, StringComparison.Ordinal);
        Assert.Null(other.Store["a"]);
    }

    [Theory]
    [InlineData("60000.0", 60000L)]
    [InlineData("6e4", 60000L)]
    [InlineData("\"60000\"", 60000L)]
    [InlineData("null", null)]
    public async Task Import_TakesATimeToLive_AsOtherProgramsWriteIt(string json, long? expected)
    {
        await File.WriteAllTextAsync(File1, $$"""{"key":"a","value":"1","ttlMs":{{json}}}""");
        Assert.Equal(0, await _client.RunAsync("import", File1));
        Assert.Equal(("1", expected), (_client.Store["a"], _client.Store.TimeToLiveMs("a")));
    }

    [Theory]
    [InlineData("0")]
    [InlineData("-1")]
    [InlineData("1e30")]
    [InlineData("\"60s\"")]
    [InlineData("true")]
    public async Task Import_NamesTheLine_OfAWrongTimeToLive(string json)
    {
        await File.WriteAllTextAsync(File1, $$"""{"key":"a","value":"1","ttlMs":{{json}}}""");
        Assert.Equal(ExitCode.Usage, await _client.RunAsync("import", File1));
        Assert.Contains("line 1: \"ttlMs\" must be a number of milliseconds", _client.Error, StringComparison.Ordinal);
    }

    [Theory, Slow]
    [InlineData("")]
    [InlineData("\n")]
    public async Task Import_NamesTheFileAndTheLine_ThatIsTooLong(string end)
    {
        await File.WriteAllTextAsync(File1, $"\n\n{new string(' ', (32 << 20) + 1)}{end}");
        Assert.Equal(ExitCode.Usage, await _client.RunAsync("import", File1));
        Assert.Contains($"{File1}, line 3: it is longer than", _client.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task MembershipTables_AreNeitherSavedNorRestored()
    {
        await using (FileStream file = File.Create(File1))
        {
            using BackupWriter earlier = new(file);
            await earlier.AddAsync("$members/{a}/table"u8.ToArray(), "dead"u8.ToArray(), TestContext.Current.CancellationToken);
            await earlier.FinishAsync(TestContext.Current.CancellationToken);
        }

        _client.Store["$members/{a}/table"] = "running";
        Assert.Equal(0, await _client.RunAsync("restore", File1, "--overwrite"));
        Assert.Equal("running", _client.Store["$members/{a}/table"]);
        Assert.Equal(ExitCode.Usage, await _client.RunAsync("restore", File1, "--prefix", "$members/"));
        Assert.Equal(0, await _client.RunAsync("backup", File1, "--overwrite"));
        Assert.Contains("ok, 0 keys saved", _client.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restore_WritesNothing_WhenTheFileIsDamagedOrTheStoreIsNotEmpty()
    {
        _client.Store["a"] = "1";
        await _client.RunAsync("backup", File1);
        byte[] good = await File.ReadAllBytesAsync(File1);
        using ClientHarness other = new();
        for (int i = 0; i < good.Length; i += 7)
        {
            byte[] bad = [.. good];
            bad[i] ^= 0x10;
            await File.WriteAllBytesAsync(File1, bad);
            Assert.Equal(1, await other.RunAsync("restore", File1));
            await File.WriteAllBytesAsync(File1, good[..i]);
            Assert.Equal(1, await other.RunAsync("restore", File1));
        }

        Assert.Null(other.Store["a"]);
        await File.WriteAllBytesAsync(File1, good);
        other.Store["b"] = "2";
        Assert.Equal(2, await other.RunAsync("restore", File1));
        Assert.Contains("the store is not empty; the first is \"b\"", other.Error, StringComparison.Ordinal);
        Assert.NotEqual(0, await other.RunAsync("restore", File1 + ".missing"));
        Assert.Contains(File1 + ".missing", other.Error, StringComparison.Ordinal);
        Assert.Equal(0, await other.RunAsync("restore", File1, "--prefix", "old/"));
        Assert.Equal(0, await other.RunAsync("restore", File1, "--overwrite"));
        Assert.Equal(("1", "1", "2"), (other.Store["old/a"], other.Store["a"], other.Store["b"]));
    }

    [Theory]
    [InlineData("backup", "restore", "Repeat the command with --overwrite to continue")]
    [InlineData("export", "import", "Repeat the command to import all of them")]
    public async Task Interruption_SaysHowManyKeysAreWritten_AndHowToContinue(string save, string command, string advice)
    {
        foreach (string key in (string[])["a", "b", "c"]) _client.Store[key] = "1";
        Assert.Equal(0, await _client.RunAsync(save, File1));
        using ClientHarness other = new();
        using Interrupts interrupts = Interrupts.None();
        using ManualResetEventSlim last = new();
        other.Store.Interloper = (_, key) =>
        {
            if (key == "c") last.Set();
            else if (key == "b") last.Wait(TestContext.Current.CancellationToken);
        };
        // Ctrl-C ends the wait for one put. The others are complete.
        other.Store.Before = (_, key) => key == "b" && interrupts.Interrupt() ? new OperationCanceledException() : null;
        Assert.Equal(1, await other.Application.RunCommandAsync([command, File1], interrupts));
        Assert.Equal($"error: interrupted; at least 2 keys are written. {advice}\n", other.Error);
        Assert.Equal(("1", null, "1"), (other.Store["a"], other.Store["b"], other.Store["c"]));
    }

    [Fact]
    public async Task Import_WaitsForTheLinesBeforeAnInvalidOne()
    {
        string lines = Path.Combine(_folder, "lines.jsonl");
        await File.WriteAllTextAsync(lines, "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"value\":\"2\"}\nnothing\n");
        TaskCompletionSource slow = new();
        _client.Store.Delay = slow.Task;
        Task<int> import = _client.RunAsync("import", lines);
        Assert.False(import.IsCompleted);
        slow.SetResult();
        Assert.Equal(1, await import);
        Assert.Equal(("1", "2"), (_client.Store["a"], _client.Store["b"]));
        Assert.Contains("line 3: ", _client.Error, StringComparison.Ordinal);
        Assert.Contains("Keys written: 2.", _client.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Files_ThatAnotherRunWrites_AndPipes_AreLeftAlone()
    {
        await using (FileStream other = new(File1 + ".part", FileMode.Create, FileAccess.Write, FileShare.None)) Assert.Equal(2, await _client.RunAsync("backup", File1));
        Assert.True(File.Exists(File1 + ".part"));
        if (OperatingSystem.IsWindows()) return;
        Assert.Equal(2, await _client.RunAsync("backup", "/dev/null", "--overwrite"));
        Assert.Contains("/dev/null is a pipe, a socket or a device", _client.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("backup", "name a file in it, or write --folder")]
    [InlineData("export", "name a file in it")]
    public async Task AFolder_IsRefused_BeforeTheStoreIsRead(string command, string advice)
    {
        foreach (string[] options in (string[][])[[], ["--overwrite"]]) Assert.Equal(ExitCode.Usage, await _client.RunAsync([command, _folder, .. options]));
        Assert.Contains($"{_folder} is a folder; {advice}", _client.Error, StringComparison.Ordinal);
        Assert.Equal(0, _client.Cluster.Captures);
    }

    [Fact]
    public async Task Export_WritesLifetimes_AndReadsThemWithTheirKeys()
    {
        (_client.Store["a"], _client.Store["b"], _client.Store["$ttl/a"], _client.Store["$ttl/b"]) = ("1", "2", "5000", "6000");
        Assert.Equal(0, await _client.RunAsync("export", "--prefix", "a"));
        Assert.Equal("{\"key\":\"a\",\"value\":\"1\",\"ttlMs\":5000}\n", _client.Out);

        // Every third key does not expire.
        for (int i = 0; i < 300; i++)
        {
            _client.Store[$"k{i:D3}"] = "1";
            if (i % 3 > 0) _client.Store[$"$ttl/k{i:D3}"] = $"{i}";
        }

        Assert.Equal(0, await _client.RunAsync("export", File1, "--prefix", "k"));
        Assert.Equal(
            Enumerable.Range(0, 300).Select(static i => i % 3 > 0 ? $"{{\"key\":\"k{i:D3}\",\"value\":\"1\",\"ttlMs\":{i}}}" : $"{{\"key\":\"k{i:D3}\",\"value\":\"1\"}}"),
            await File.ReadAllLinesAsync(File1, TestContext.Current.CancellationToken));
        Assert.InRange(_client.Cluster.LifetimesAhead, 0, 10);
    }

    [Fact]
    public async Task Export_PrintsItsSummary_AsJson()
    {
        (_client.Store["a"], _client.Store["b"]) = ("1", "2");
        string lines = Path.Combine(_folder, "lines.jsonl");
        Assert.Equal(0, await _client.RunAsync("export", lines, "--json"));
        Assert.Equal("{\"keys\":2}\n", _client.Out);
        // Standard output has the keys only.
        Assert.Equal(0, await _client.RunAsync("export", "-", "--json"));
        Assert.Equal("{\"keys\":2}\n" + await File.ReadAllTextAsync(lines, TestContext.Current.CancellationToken), _client.Out);
    }

    [Fact]
    public async Task LongWork_ShowsProgress()
    {
        // Each look at the clock takes 1 ms, and a terminal gets a new line every 200 ms.
        for (int i = 0; i < 250; i++) _client.Store[$"key{i}"] = "1";
        Assert.Equal(0, await _client.RunAsync("backup", File1));
        using ClientHarness other = new(isErrorTerminal: true);
        Assert.Equal(0, await other.RunAsync("restore", File1));
        Assert.Matches("%, [0-9]+ keys checked, .*%, [0-9]+ keys restored, ", other.Error.Replace('\r', ' '));
        Assert.Equal(0, await other.RunAsync("del", "--prefix", "key"));
        Assert.Matches(@"\r[0-9]+ keys deleted *\r", other.Error);
    }

    [Theory]
    [InlineData("1")]
    [InlineData("2160")]
    public async Task RepeatedBackups_EndWell_WhenTheyAreInterrupted(string hours)
    {
        using Interrupts interrupts = Interrupts.None();
        Task<int> backups = _client.Application.RunCommandAsync(["backup", "--folder", _folder, "--every", hours, "--overwrite"], interrupts);
        while (Directory.GetFiles(_folder, "*.qbackup").Length == 0 && !backups.IsCompleted) await Task.Yield();
        Assert.True(interrupts.Interrupt());
        Assert.Equal(0, await backups);
    }

    [Fact]
    public async Task Export_IsReadByImport()
    {
        _client.Store["b"] = "two\nlines \"and\" <quotes>";
        _client.Store["a"] = "1";
        _client.Store.SetBytes("c", [0xFF, 0]);
        _client.Store["$grains/x"] = "own";
        Assert.Equal(0, await _client.RunAsync("export", "-"));
        Assert.Equal(["a", "b", "c"], _client.JsonLines().Select(static line => line.GetProperty("key").GetString()));
        string lines = Path.Combine(_folder, "lines.jsonl");
        await File.WriteAllTextAsync(lines, _client.Out + "\n{\"continuation\":\"x\"}\n");
        using ClientHarness other = new();
        Assert.Equal(0, await other.RunAsync("import", lines));
        Assert.Equal(("1", "two\nlines \"and\" <quotes>", null), (other.Store["a"], other.Store["b"], other.Store["$grains/x"]));
        Assert.Equal([0xFF, 0], (await other.Store.GetAsync("c"u8.ToArray())).Value.ToArray());

        await File.WriteAllTextAsync(lines, "{\"key\":\"k\",\"value\":\"v\"}\n{\"key\":\"k\"}\n");
        Assert.Equal(1, await other.RunAsync("import", lines));
        Assert.Contains("line 2: there is no \"value\". Keys written: 1. Repeat", other.Error, StringComparison.Ordinal);
        await File.WriteAllTextAsync(lines, "{\"keyBase64\":\"%\",\"value\":\"v\"}\n");
        Assert.Equal(2, await other.RunAsync("import", lines));
        Assert.Contains("line 1: \"keyBase64\" is not Base64", other.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 1, "the key is empty")]
    [InlineData(4097, 1, "the key has 4097 bytes; the limit is 4096")]
    [InlineData(4096, 1048577, "the value has 1048577 bytes; the limit is 1048576")]
    public async Task Import_StopsAtAnItemOfAWrongSize_AndNamesItsLine(int keyBytes, int valueBytes, string problem)
    {
        string lines = Path.Combine(_folder, "lines.jsonl");
        await File.WriteAllTextAsync(lines, $$"""
            {"key":"before","value":"{{new string('v', 1 << 20)}}"}
            {"key":"{{new string('k', keyBytes)}}","value":"{{new string('v', valueBytes)}}"}
            {"key":"after","value":"3"}
            """);
        Assert.Equal(1, await _client.RunAsync("import", lines));
        Assert.Contains($"line 2: {problem}. Keys written: 1.", _client.Error, StringComparison.Ordinal);
        Assert.Null(_client.Store["after"]);
    }

    [Fact]
    public async Task Values_ComeFromFilesAndStandardInput_AndGoToFiles()
    {
        byte[] picture = [0, 0xFF, 0x0A, 0x0D, 0];
        string from = Path.Combine(_folder, "in"), to = Path.Combine(_folder, "out");
        await File.WriteAllBytesAsync(from, picture);
        Assert.Equal(0, await _client.RunAsync("put", "a", "--file", from));
        _client.Context.Input = () => new MemoryStream(picture);
        Assert.Equal(0, await _client.RunAsync("put", "b", "-"));
        foreach (string key in (string[])["a", "b"])
        {
            Assert.Equal(0, await _client.RunAsync("get", key, "--output", to));
            Assert.Equal(picture, await File.ReadAllBytesAsync(to));
        }

        await File.WriteAllBytesAsync(from, new byte[(1 << 20) + 1]);
        Assert.Equal(2, await _client.RunAsync("put", "a", "--file", from));
        Assert.Equal(2, await _client.RunAsync("put", "a", "v", "--file", from));
        Assert.Equal(2, await _client.RunAsync("put", "a"));
        File.Delete(to);
        Assert.Equal(3, await _client.RunAsync("get", "missing", "--output", to));
        Assert.False(File.Exists(to));
    }

    [Theory]
    [InlineData("import -")]
    [InlineData("put k -")]
    [InlineData("restore -")]
    [InlineData("txn --file -")]
    [InlineData("user add ann --role read --password-file -")]
    public async Task Interrupt_EndsTheWaitForStandardInput(string line)
    {
        // Nobody writes into this pipe.
        await using AnonymousPipeServerStream silent = new(PipeDirection.In);
        _client.Context.Input = () => silent;
        using Interrupts interrupts = Interrupts.None();
        Task<int> command = _client.Application.RunCommandAsync(line.Split(' '), interrupts);
        Assert.True(interrupts.Interrupt());
        Assert.Equal(1, await command.WaitAsync(TestContext.Current.CancellationToken));
        Assert.Equal("error: interrupted before the end of the input\n", _client.Error);
    }

    [Fact]
    public async Task Interrupt_EndsTheWaitForTheWriterOfANamedPipe()
    {
        string pipe = Path.Combine(_folder, "pipe");
        using (Process make = Process.Start("mkfifo", [pipe])) await make.WaitForExitAsync(TestContext.Current.CancellationToken);
        foreach (string[] line in (string[][])[["import", pipe], ["user", "add", "ann", "--role", "read", "--password-file", pipe]])
        {
            using Interrupts interrupts = Interrupts.None();
            Task<int> command = _client.Application.RunCommandAsync(line, interrupts);
            Assert.True(interrupts.Interrupt());
            Assert.Equal(1, await command.WaitAsync(TestContext.Current.CancellationToken));
        }

        Assert.Equal("error: interrupted before the end of the input\nerror: interrupted before the end of the input\n", _client.Error);
        // Releases the threads that wait for a writer.
        await using FileStream writer = new(pipe, FileMode.Open, FileAccess.Write);
    }

    [Fact]
    public async Task InterruptAfterTheFirstKeys_SaysHowToContinue()
    {
        StoreFiller store = new(_client.Store, "Repeat the command");
        ClientException interrupted = await Assert.ThrowsAsync<ClientException>(() => store.FillAsync(async () =>
        {
            await store.AddAsync("k"u8.ToArray(), "v"u8.ToArray(), null, TestContext.Current.CancellationToken);
            throw new ClientException("interrupted before the end of the input", new OperationCanceledException());
        }));
        Assert.Equal("interrupted; at least 1 keys are written. Repeat the command", interrupted.Message);
    }

    [Fact]
    public async Task AScript_IsNoInputOfAJob()
    {
        Assert.Equal(2, await _client.ScriptAsync(Encoding.UTF8.GetBytes($"mr run --local --app wordcount --input - --output {_folder}/out\nput k v\n")));
        Assert.Contains("standard input is the script that runs", _client.Error, StringComparison.Ordinal);
        Assert.Equal("v", _client.Store["k"]);
    }

    [Fact]
    public async Task Scripts_MayBeUtf16()
    {
        foreach (Encoding encoding in (Encoding[])[Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode])
        {
            Assert.Equal(0, await _client.ScriptAsync([.. encoding.GetPreamble(), .. encoding.GetBytes("put k ünï\r\nput l 2\r\n")]));
            Assert.Equal(("ünï", "2"), (_client.Store["k"], _client.Store["l"]));
        }
    }
}
