using Amazon.S3;
using Azure.Storage.Blobs;
using Quorleans.Tests.Shared;

namespace Quorleans.Archive.Tests;

/// <summary>The same calls against a folder, MinIO and Azurite.</summary>
public sealed class StorageTests : IDisposable
{
    private readonly TestDirectory _folder = TestDirectory.OnDisk();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact, Slow]
    public async Task Folder_KeepsAnArchive()
    {
        await ExerciseAsync(Path.Combine(_folder.Path, "new", "archive"), races: 300);
        Assert.Equal("*\n", await File.ReadAllTextAsync(Path.Combine(_folder.Path, "new", "archive", ".gitignore"), Cancel));
        using FolderStorage amongOthers = new(_folder.Path);
        await amongOthers.CreateAsync("log/1", [1], Cancel);
        Assert.False(File.Exists(Path.Combine(_folder.Path, ".gitignore")));
        Assert.Equal(KeyValuePair.Create("log/1", (long?)1), Assert.Single(await amongOthers.ListSizesAsync("log/", Cancel)));
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "file"), "", Cancel);
        await FailsAsync(Path.Combine(_folder.Path, "file"), "Cannot write log/1 in");
    }

    [Theory, Slow]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Name_GoesToOneFile_WithoutHardLinks(bool byClaim)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The exclusive rename is Linux's.");
        const int writers = 4, races = 200;
        using Barrier together = new(writers);
        for (int race = 0; race < races; race++)
        {
            string name = Path.Combine(_folder.Path, $"{race}");
            bool[] won = await Task.WhenAll(Enumerable.Range(0, writers).Select(writer =>
                Task.Factory.StartNew(() => Race(name, writer), Cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
            Assert.Single(won, static wins => wins);
            Assert.Equal($"{Array.IndexOf(won, true)}", await File.ReadAllTextAsync(name, Cancel));
        }

        Assert.Empty(Directory.GetDirectories(_folder.Path));

        bool Race(string name, int writer)
        {
            string part = $"{name}.{writer}.part";
            File.WriteAllText(part, $"{writer}");
            together.SignalAndWait(Cancel);
            return (byClaim ? null : PrivateFiles.RenameExclusively(part, name)) ?? PrivateFiles.RenameByClaim(part, name);
        }
    }

    [Fact]
    public void Claim_OfAKilledWriter_IsFinishedByTheNextOne()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows needs no claims.");
        string name = Path.Combine(_folder.Path, "1");
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(name + ".claim").FullName, "1.killed.part"), "killed");
        File.WriteAllText(name + ".next.part", "next");
        Assert.False(PrivateFiles.RenameByClaim(name + ".next.part", name));
        Assert.Equal("killed", File.ReadAllText(name));
    }

    [Fact, Slow]
    public async Task S3_KeepsAnArchive()
    {
        Assert.SkipWhen(Minio.Program is null, "minio is not installed; see .ci/cloud-servers.");
        await using Minio minio = new(_folder.Path);
        await minio.StartAsync();
        await ExerciseAsync(minio.Location, races: 20);
        using AmazonS3Client s3 = new(new AmazonS3Config { ServiceURL = minio.Location.Split('=')[1], ForcePathStyle = true });
        await s3.PutBucketAsync("versioned", Cancel);
        await s3.PutBucketVersioningAsync(new() { BucketName = "versioned", VersioningConfig = new() { Status = "Enabled" } }, Cancel);
        await ExerciseAsync(minio.Location.Replace("//archive", "//versioned", StringComparison.Ordinal), races: 5);
        await FailsAsync(minio.Location.Replace("//archive", "//other", StringComparison.Ordinal), "bucket does not exist");
        await minio.DisposeAsync();
        await FailsAsync(minio.Location, "Connection refused");
    }

    [Fact, Slow]
    public async Task Azure_KeepsAnArchive()
    {
        string? program = Minio.Find("azurite-blob");
        Assert.SkipWhen(program is null, "azurite-blob is not installed; see .ci/cloud-servers.");
        const string key = "dGVzdHNlY3JldA==";
        string port = Ports.FindRun(1).ToString(System.Globalization.CultureInfo.InvariantCulture);
        await using ChildProcess server = await ChildProcess.StartAsync(
            program, ["--blobHost", "127.0.0.1", "--blobPort", port, "--inMemoryPersistence", "--silent", "--disableTelemetry",
                "--skipApiVersionCheck"],
            environment: new Dictionary<string, string> { ["AZURITE_ACCOUNTS"] = $"test:{key}" });
        await Eventually.Holds("Azurite serves", () => server.Output.Contains("successfully listens", StringComparison.Ordinal));
        string connection = $"DefaultEndpointsProtocol=http;AccountName=test;AccountKey={key};BlobEndpoint=http://127.0.0.1:{port}/test";
        Environment.SetEnvironmentVariable("AZURE_STORAGE_CONNECTION_STRING", connection);
        await new BlobContainerClient(connection, "archive").CreateAsync(cancellationToken: Cancel);
        await ExerciseAsync("azure://archive/shop one", races: 20);
        await FailsAsync("azure://other", "container does not exist");
    }

    [Theory]
    [InlineData(" ", "is empty")]
    [InlineData("gs://bucket/shop", "must be a folder, s3://")]
    [InlineData("s3:/bucket", "must be a folder, s3://")]
    [InlineData("http://example.invalid/archive", "must be a folder, s3://")]
    [InlineData("s3://user:password@bucket/shop", "must not contain a user")]
    public void WrongLocation_IsExplained(string location, string problem) =>
        Assert.Contains(problem, ArchiveLocation.FindProblem(location));

    [Fact]
    public void Signature_OfAnAzureUrl_IsNeverShown() => Assert.Equal(
        "https://shop.example.invalid/archive",
        new Hosting.ArchiveOptions("https://shop.example.invalid/archive?sig=1") { Key = "key" }.ToString());

    private static async Task FailsAsync(string location, string cause)
    {
        using TimedStorage storage = ArchiveLocation.Open(location, TimeProvider.System);
        Assert.Contains(cause, (await Assert.ThrowsAsync<ArchiveException>(() => storage.CreateAsync("log/1", [1], Cancel))).Message);
    }

    private static async Task ExerciseAsync(string location, int races)
    {
        using TimedStorage storage = ArchiveLocation.Open(location, TimeProvider.System);
        Assert.Empty(await storage.ListAsync("race/", Cancel));
        for (int race = 0; race < races; race++)
        {
            string name = FormattableString.Invariant($"race/{race}");
            bool[] won = await Task.WhenAll(Enumerable.Range(0, 8).Select(i => storage.CreateAsync(name, [(byte)i, 1, 2], Cancel)));
            Assert.Single(won, static wins => wins);
            Assert.Equal($"0{Array.IndexOf(won, true)}0102", await ReadAsync(name, 0, 100));
        }

        Assert.Equal("01", await ReadAsync("race/0", 1, 1));
        Assert.Equal("", await ReadAsync("race/0", 5, 1));
        Assert.Null(await storage.ReadAsync("race/none", 0, 1, Cancel));
        IReadOnlyList<string> names = await storage.ListAsync("race/", Cancel);
        Assert.Equal(races, names.Count);
        Assert.Equal(3, (await storage.ListSizesAsync("race/", Cancel))["race/0"]);
        await storage.DeleteAsync([.. names, "race/none"], Cancel);
        Assert.Empty(await storage.ListAsync("race/", Cancel));

        ModelStore store = new(storage);
        await store.TakeOverAsync();
        store.Change(600, keys: 1_000, valueBytes: 8_000);
        await store.WriteBaseAsync();
        for (int round = 0; round < 3; round++)
        {
            store.Change(20);
            await store.CutAsync();
            await store.KeepAsync();
        }

        Assert.Equal(store.Cuts.Last().Value, await ModelStore.RestoreAsync(storage, null));

        async Task<string> ReadAsync(string name, int offset, int length) =>
            Convert.ToHexString((await storage.ReadAsync(name, offset, length, Cancel))!);
    }
}
