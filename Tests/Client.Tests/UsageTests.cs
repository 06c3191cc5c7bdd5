using System.CommandLine;
using Quorleans.Client.Tests.Fakes;
using Quorleans.Client.Usage;

namespace Quorleans.Client.Tests;

public sealed class UsageTests : IDisposable
{
    private readonly ClientHarness _client = new();

    public void Dispose() => _client.Dispose();

    [Theory]
    [InlineData(true, "error: no node has\n       answered\n")]
    [InlineData(false, "error: no node has answered\n")]
    public void Error_BreaksBetweenWords_OnlyOnATerminal(bool isTerminal, string expected)
    {
        using StringWriter error = new();
        using ClientOutput output = new(Stream.Null, error, isTerminal: false) { IsErrorTerminal = isTerminal, Width = static () => 22 };
        output.WriteError("no node has answered");
        Assert.Equal(expected, error.ToString().ReplaceLineEndings("\n"));
    }

    [Theory]
    [InlineData("frobnicate")]
    [InlineData("put")]
    [InlineData("put k")]
    [InlineData("put k v w")]
    [InlineData("get k --jsn")]
    [InlineData("cas k x v")]
    [InlineData("cas k -1 v")]
    [InlineData("scan --limit x")]
    [InlineData("scan --limit -1")]
    [InlineData("get k --gateway nonsense")]
    [InlineData("get k --gateway a:99999")]
    [InlineData("get k --timeout 0")]
    [InlineData("get k --timeout soon")]
    [InlineData("get k --timeout 0,5")]
    [InlineData("backup --folder x --every 0,5")]
    [InlineData("bench --op put --seconds 2,5")]
    [InlineData("node")]
    [InlineData("node frob")]
    [InlineData("node list --http x")]
    [InlineData("workload --clients 2")]
    [InlineData("workload --history /tmp/h --mix get=x")]
    [InlineData("workload --history /tmp/h --mix get=0")]
    [InlineData("workload --history /tmp/h --clients 0")]
    [InlineData("workload --history /tmp/h --attempt-timeout 0")]
    [InlineData("bench --op frob")]
    [InlineData("bench")]
    [InlineData("bench --op put --batch maybe")]
    public async Task WrongUsage_Ends2WithOneLine_AndDoesNothing(string line)
    {
        Assert.Equal(ExitCode.Usage, await _client.RunAsync(line.Split(' ')));
        Assert.Single(_client.Error.TrimEnd('\n').Split('\n'));
        Assert.StartsWith("error: ", _client.Error, StringComparison.Ordinal);
        Assert.Empty(_client.Cluster.Connects);
        Assert.Equal("", _client.Out);
    }

    [Theory]
    [InlineData("gte k", "there is no command 'gte'. Did you mean get?")]
    [InlineData("GET k", "Did you mean get?")]
    [InlineData("stauts", "Did you mean status?")]
    [InlineData("set k v", "Did you mean put?")]
    [InlineData("set k v --ttl 5s", "Did you mean put?")]
    [InlineData("delete k", "Did you mean del?")]
    [InlineData("incr k", "Did you mean increment?")]
    [InlineData("drain n1", "Did you mean node drain?")]
    [InlineData("node stpo n1 --abrupt", "Did you mean node stop?")]
    [InlineData("grains del cart ann", "Did you mean grains delete?")]
    [InlineData("frobnicate", "there is no command 'frobnicate' (see: --help)")]
    [InlineData("put greeting hello world", "Put a value with blanks in quotes.")]
    [InlineData("put k --flie=x", "put has no option '--flie'. Did you mean --file?")]
    [InlineData("put k --flie x", "Did you mean --file?")]
    [InlineData("put k -file=x", "Did you mean --file?")]
    [InlineData("put k —json", "Did you mean --json?")]
    [InlineData("put k --json=yes", "--json takes no value.")]
    [InlineData("put --json true k", "--json has taken 'true' as its value; if that word is an argument, write --json last.")]
    [InlineData("get --json false", "--json has taken 'false'")]
    [InlineData("put k --json --abrupt", "write -- before it")]
    [InlineData("append k --file=x", "append has no option '--file'")]
    [InlineData("--gatway 127.0.0.1:1 get k", "Did you mean --gateway?")]
    [InlineData("mr run --app wordcount --input a --ouptut b", "Did you mean --output?")]
    public async Task Mistake_GetsAdvice_AndDoesNothing(string line, string advice)
    {
        Assert.Equal(ExitCode.Usage, await _client.RunAsync(line.Split(' ')));
        Assert.Contains(advice, _client.Error, StringComparison.Ordinal);
        Assert.Empty(_client.Cluster.Connects);
    }

    [Fact]
    public async Task EveryCommand_RefusesAnUnknownOption_InEachPlace()
    {
        foreach (Command command in _client.Application.Commands.SelectMany(static top => top.Subcommands.Prepend(top)))
        {
            for (int place = 0; place <= command.Arguments.Count; place++)
            {
                string[] line = [.. command.FullName().Split(' '), .. Enumerable.Repeat("1", place), "--unknown=x"];
                Assert.Equal(ExitCode.Usage, await _client.RunAsync(line));
                Assert.Contains("has no option '--unknown'", _client.Error.Split('\n')[^2], StringComparison.Ordinal);
            }
        }
    }

    [Theory]
    [InlineData("put true v --json", "true")]
    [InlineData("put --json true k v", "k")]
    public async Task True_IsAnArgument_UnlessItFollowsASwitch(string line, string key)
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync(line.Split(' ')));
        Assert.Equal("v", _client.Store[key]);
    }

    [Theory]
    [InlineData("import")]
    [InlineData("export")]
    [InlineData("restore")]
    [InlineData("backup")]
    [InlineData("put k --file")]
    [InlineData("get k --output")]
    [InlineData("txn --file")]
    [InlineData("secret new")]
    [InlineData("check-history")]
    [InlineData("workload --history")]
    public async Task EmptyPath_IsAUsageError(string line)
    {
        _client.Store["k"] = "v";
        int status = await _client.RunAsync([.. line.Split(' '), ""]);
        Assert.StartsWith("error: the path is empty", _client.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, status);
    }

    [Fact]
    public async Task ValueOfAnOption_MayBeginWithDashes()
    {
        _client.Store["--ab"] = "v";
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("scan", "--prefix", "--a"));
        Assert.Equal(ExitCode.Ok, await _client.RunAsync("scan", "--prefix=--a", "--json=false"));
        Assert.Equal("--ab\tv\n--ab\tv\n", _client.Out);
    }

    [Theory]
    [InlineData("--help", "transfer-leader")]
    [InlineData("put --help", "put greeting hello")]
    [InlineData("node stop --help", "--abrupt")]
    [InlineData("bench -h", "--value-bytes")]
    public async Task Help_ShowsCommandsOptionsAndExamples(string line, string expected)
    {
        Assert.Equal(ExitCode.Ok, await _client.RunAsync(line.Split(' ')));
        Assert.Contains(expected, _client.Out, StringComparison.Ordinal);
        Assert.Equal("", _client.Error);
    }

    [Fact]
    public async Task Help_BeginsWithTheCommandsOfAnApplication_AndEndsWithTheOptions()
    {
        await _client.RunAsync("--help");
        Assert.Matches(@"(?s)application's data:\s+grains .*Keys and values:\s+get .*--timeout.*\[default: 10\].*Exit status", _client.Out);
        Assert.DoesNotMatch(@"Commands:| \r?\n", _client.Out);
    }

    [Theory]
    [InlineData("one two three", 7, "one two|three")]
    [InlineData("one  two ", 4, "one|two")]
    [InlineData("at http://127.0.0.1/dashboard now", 9, "at|http://127.0.0.1/dashboard|now")]
    public void WordWrap_BreaksAtBlanks(string text, int width, string lines) =>
        Assert.Equal(lines.Split('|'), WordWrap.Lines(text, width));

    [Fact]
    public void CheckUtf8_Refuses_WhatTheShellPassedAsLoneBytes()
    {
        byte[] commandLine = [.. "dotnet\0put\0k\0a"u8, 0xff, 0];
        ClientException e = Assert.Throws<ClientException>(() => ShellArguments.CheckUtf8(["put", "k", "a\uFFFD"], () => commandLine));
        Assert.Equal(ExitCode.Usage, e.ExitCode);
        Assert.Contains(@"a\xff", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void CheckUtf8_Accepts_ARealReplacementCharacter() =>
        ShellArguments.CheckUtf8(["put", "k", "\uFFFD"], () => [.. "put\0k\0\uFFFD\0"u8]);

    [Fact]
    public void CheckUtf8_DoesNotReadTheCommandLine_WhenNothingIsSuspect() =>
        ShellArguments.CheckUtf8(["put", "k", "ü"], () => throw new InvalidOperationException("not needed"));

    [Fact]
    public void ToBytes_Refuses_HalfASurrogatePair() =>
        Assert.Equal(ExitCode.Usage, Assert.Throws<ClientException>(() => ShellArguments.ToBytes("a\ud800")).ExitCode);

    [Theory]
    [InlineData("127.0.0.1:30001", "127.0.0.1", 30001)]
    [InlineData("[::1]:2", "::1", 2)]
    [InlineData("host.example:65535", "host.example", 65535)]
    public void Endpoint_Reads(string text, string host, int port)
    {
        Assert.True(Endpoint.TryParse(text, out Endpoint endpoint, out _));
        Assert.Equal(new Endpoint(host, port), endpoint);
        Assert.Equal(text, endpoint.ToString());
    }

    [Theory]
    [InlineData("")]
    [InlineData("host")]
    [InlineData(":1")]
    [InlineData("host:")]
    [InlineData("host:0")]
    [InlineData("host:65536")]
    [InlineData("host:-1")]
    [InlineData("::1:2")]
    [InlineData("a b:1")]
    public void Endpoint_Refuses(string text) => Assert.False(Endpoint.TryParse(text, out _, out _));
}
