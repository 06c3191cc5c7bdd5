using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Quorleans.Clerk;
using Quorleans.Client;
using Quorleans.Hosting;
using Quorleans.Hosting.Browsing;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests;

/// <summary>The result of a command.</summary>
internal sealed record Printed(int Status, string Output, string Error)
{
    /// <summary>Fails unless the command has this status and has printed the text.</summary>
    public Printed Expect(int status, string text)
    {
        Assert.True(Status == status && (Output + Error).Contains(text, StringComparison.Ordinal), ToString());
        return this;
    }
}

/// <summary>Silos with a secret and an encrypted archive in a folder, and the CLI for them.</summary>
/// <param name="count">The number of silos.</param>
/// <param name="root">The folder for the archive and the keys, which several applications may share.</param>
/// <param name="name">The name of its data directory in that folder.</param>
internal sealed class ArchivedApplication(int count, string root, string name) : IAsyncDisposable
{
    private const string Secret = "Zk3vT8qLw1nXr6bYc9dHs2mJp5fGa7eUo4iKt0yNx8Q=", Key = "a-key-of-the-tests-Lw1nXr6bYc9dHs2mJp5f";
    private readonly string _root = root;

    public ApplicationSilos Silos { get; } = new(count);

    public string Archive { get; init; } = Path.Combine(root, "archive");

    public string Data => Path.Combine(_root, name);

    public Action<QuorleansOptions>? Configure { get; init; }

    /// <summary>The lifetime of its states; null if they do not expire.</summary>
    public TimeSpan? Lifetime { get; init; }

    /// <summary>Adds features to each silo.</summary>
    public Func<ISiloBuilder, ISiloBuilder> Extend { get; init; } = static silo => silo;

    /// <summary>The silo that the tests call.</summary>
    public int Entry { get; set; }

    public IClerk Clerk => Silos.ClerkOf(Entry);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public INoteGrain Note(string key) => Silos.ServicesOf(Entry).GetRequiredService<IGrainFactory>().GetGrain<INoteGrain>(key);

    public Task StartAsync() => Task.WhenAll(Enumerable.Range(0, count).Select(StartAsync));

    public Task StartAsync(int silo) => Silos.StartAsync(
        silo,
        options =>
        {
            (options.Secret, options.Archive, options.ArchiveKey, options.DataDirectory) = (Secret, Archive, Key, Data);
            Configure?.Invoke(options);
        },
        silo => Extend(Lifetime is null ? silo : silo.AddQuorleansGrainStorageAsDefault(storage => storage.ExpireAfter = Lifetime))
            .AddQuorleansIndex(NoteGrain.ByInitial));

    public Task StopAsync() => Task.WhenAll(Enumerable.Range(0, count).Select(Silos.StopAsync));

    public OpenArchive Open() => new(Archive, new ArchiveKeys(Key), TimeProvider.System);

    /// <summary>Waits until the archive has a restore point with all writes so far.</summary>
    /// <returns>Its time, for <c>--at</c>.</returns>
    public async Task<string> AwaitPointAsync()
    {
        long? timeMs = null;
        using OpenArchive archive = Open();
        await Eventually.Holds(
            "a restore point", async () => (timeMs = await archive.AwaitPointAsync(Clerk.ForSystemKeys(), Cancel)) is not null,
            static e => e is ClientException or ArchiveException);
        return TimeRange.FormatExactly(timeMs!.Value);
    }

    /// <summary>Runs a command. Its words are separated by spaces.</summary>
    public async Task<Printed> RunAsync(string line)
    {
        (string secret, string key) = (Path.Combine(_root, "secret"), Path.Combine(_root, "key"));
        await File.WriteAllTextAsync(secret, Secret, Cancel);
        await File.WriteAllTextAsync(key, Key + "\r\n", System.Text.Encoding.Unicode, Cancel);
        string[] words = [.. line.Split(' ').Select(static word => word.Trim('\'')), "--secret-file", secret, "--timeout", "60"];
        if (words is ["archive", not "adopt", ..] or ["grains", "history", ..] && !words.Contains("--archive-key-file"))
            words = [.. words, "--archive-key-file", key];
        return await RunAsync([.. words, "--gateway", FormattableString.Invariant($"127.0.0.1:{Silos.PortsOf(Entry)[1]}")]);
    }

    /// <summary>Runs the command that a restore has printed to undo it, and adds no option.</summary>
    public static Task<Printed> UndoAsync(Printed restore)
    {
        string line = restore.Error.Split("To undo it: quorleans ")[1].Split('\n')[0];
        Assert.True(Client.Interactive.CommandLineSplitter.TrySplit(line, out IReadOnlyList<string> words, out string? problem), problem);
        Assert.Contains("--gateway", words);
        return RunAsync(words);
    }

    private static async Task<Printed> RunAsync(IReadOnlyList<string> words)
    {
        (int status, string output, string error) = await InProcessCli.RunAsync(words);
        return new Printed(status, output, error);
    }

    /// <summary>The HTML of a view of the browser.</summary>
    public async Task<string> BrowseAsync(string query)
    {
        IServiceProvider silo = Silos.ServicesOf(Entry);
        using MemoryStream body = new();
        BrowserPage page =
            new(() => silo, new(() => silo, Cancel), static _ => []) { Assess = () => ApplicationObserver.AssessAsync(silo) };
        await page.ServeAsync(new DefaultHttpContext { Request = { QueryString = new($"?{query}") }, Response = { Body = body } });
        return System.Text.Encoding.UTF8.GetString(body.ToArray());
    }

    /// <summary>Repeats a command until it prints a text.</summary>
    public Task PrintsAsync(string line, string text) => Eventually.Holds($"`{line}` prints: {text}", async () =>
        await RunAsync(line) is var printed && printed.ToString().Contains(text, StringComparison.Ordinal)
            ? true
            : throw Eventually.NotYet(printed.ToString()));

    public ValueTask DisposeAsync() => Silos.DisposeAsync();
}
