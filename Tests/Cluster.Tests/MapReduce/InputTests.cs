using System.IO.Compression;
using System.Text;
using Quorleans.Clerk;
using Quorleans.Cluster.Tests.Embedded;
using Quorleans.MapReduce;
using Quorleans.MapReduce.Jobs;

namespace Quorleans.Cluster.Tests.MapReduce;

/// <summary>A cluster reads files in the same way as a job in one process.</summary>
[Collection(PlainCluster.Name)]
[Slow]
public sealed class InputTests(SharedCluster cluster)
{
    private const string Text = "un café noir\nle garçon naïf\nun café à Noël\n";

    [Fact]
    public async Task FilesInEveryForm_GiveTheCountsOfTheirText()
    {
        using JobFolders folders = new(files: 0, bytesEach: 0);
        File.WriteAllText(Path.Combine(folders.Inputs, "plain"), Text);
        File.WriteAllText(Path.Combine(folders.Inputs, "crlf"), Text.ReplaceLineEndings("\r\n"));
        File.WriteAllText(Path.Combine(folders.Inputs, "utf-16"), Text, Encoding.Unicode);
        File.WriteAllText(Path.Combine(folders.Inputs, "latin"), Text, Encoding.Latin1);
        File.WriteAllText(Path.Combine(folders.Inputs, "_left-out"), Text);
        File.CreateSymbolicLink(Path.Combine(folders.Inputs, "z-link"), "plain");
        await using (GZipStream gzip = new(File.Create(Path.Combine(folders.Inputs, "packed")), CompressionLevel.Fastest)) gzip.Write(Encoding.UTF8.GetBytes(Text));
        await cluster.AllUpAsync();
        IJobs jobs = cluster.Jobs;

        JobSpec spec = folders.Spec("words") with { Encoding = "iso-8859-1", Reducers = 12, Compression = "gzip" };
        JobView view = await RunAsync(jobs, spec);
        Assert.True(view.Phase == JobPhase.Done, $"{view.Phase}: {view.Error}");
        string[] outputs = [.. Directory.EnumerateFiles(spec.Output, "mr-out-*").Order(StringComparer.Ordinal)];
        Assert.Equal(("mr-out-00.gz", "mr-out-11.gz"), (Path.GetFileName(outputs[0]), Path.GetFileName(outputs[^1])));
        Assert.Equal(["Noël 5", "café 10", "garçon 5", "le 5", "naïf 5", "noir 5", "un 10", "à 5"], outputs.SelectMany(Lines).Order(StringComparer.Ordinal));
        JobReport report = JobReport.FromJson(await File.ReadAllBytesAsync(Path.Combine(spec.Output, JobReport.FileName), TestContext.Current.CancellationToken))[0];
        Assert.Equal(5, report.InputFiles);
        Assert.Equal(2, report.SkippedInputs.Sum(static skipped => skipped.Count));

        JobView refused = await RunAsync(jobs, folders.Spec("refused"));
        Assert.Equal(JobPhase.Failed, refused.Phase);
        Assert.Contains("latin has 6 bytes that are not valid UTF-8, the first in line 1", refused.Error, StringComparison.Ordinal);

        JobSpec sort = folders.Spec("sorted") with { Application = "sort", Format = "csv", Header = 0, Inputs = [Path.Combine(folders.Inputs, "{plain,packed}")], Arguments = [new("by", "1:reverse")] };
        Assert.Equal(JobPhase.Done, (await RunAsync(jobs, sort)).Phase);
        Assert.Equal(["un café à Noël", "un café à Noël", "un café noir", "un café noir", "le garçon naïf", "le garçon naïf"], Directory.EnumerateFiles(sort.Output, "mr-out-*").Order(StringComparer.Ordinal).SelectMany(File.ReadLines));

        // The bad row lies behind the length of the link.
        string table = Path.Combine(folders.Inputs, "table"), link = Path.Combine(folders.Inputs, "latest");
        await File.WriteAllTextAsync(table, "id,name\n1,Rod\n2,\"Big Al\n3,Nut\n", TestContext.Current.CancellationToken);
        File.CreateSymbolicLink(link, "table");
        JobView malformed = await RunAsync(jobs, folders.Spec("malformed") with { Format = "csv", Inputs = [link] });
        Assert.Contains($"line 3, the record at byte 14 of {link}: a quoted field", malformed.Error, StringComparison.Ordinal);
        JobView skipped = await RunAsync(jobs, folders.Spec("skipped") with { Format = "csv", Inputs = [link], MaxBadRecords = 1 });
        Assert.Equal((JobPhase.Done, 2L, 1L), (skipped.Phase, skipped.Records, skipped.BadRecords));
    }

    private static async Task<JobView> RunAsync(IJobs jobs, JobSpec spec)
    {
        await jobs.SubmitAsync(spec, TestContext.Current.CancellationToken);
        return await JobFolders.EndAsync(jobs, spec.Id);
    }

    private static string[] Lines(string path)
    {
        using StreamReader reader = new(new GZipStream(File.OpenRead(path), CompressionMode.Decompress));
        return reader.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
