using System.CommandLine;
using Quorleans.Benchmarks.Runs;

var scale = new Option<double>("--scale")
{
    Description = "Multiplies the puts: 1.5 million of 64 B and 500,000 of 1 KiB. From 0.01 to 100.", DefaultValueFactory = _ => 1,
};
scale.Validators.Add(result =>
{
    if (result.GetValueOrDefault<double>() is not (>= 0.01 and <= 100)) result.AddError("--scale must be from 0.01 to 100.");
});
var folder = new Option<DirectoryInfo>("--folder")
{
    Description = "Gets the data, about 1 GB at scale 1. It must be on a disk.", DefaultValueFactory = _ => new(Path.GetTempPath()),
};
var command = new RootCommand("Compares the CPU time of sorted runs with RocksDB's. The status is 1 if the runs need more.")
{
    scale, folder,
};
command.SetAction(arguments =>
{
    string parent = arguments.GetRequiredValue(folder).FullName;
    double factor = arguments.GetValue(scale);
    // Without a warm-up, the first short measurements would contain the JIT compiler's time.
    Measure(parent, path => new RunsEngine(path), 64, 120_000);
    Measure(parent, path => new RocksEngine(path), 64, 120_000);
    return Compare(parent, 64, (int)(1_500_000 * factor)) & Compare(parent, 1024, (int)(500_000 * factor)) ? 0 : 1;
});
return command.Parse(args).Invoke();

static bool Compare(string parent, int valueBytes, int puts)
{
    Console.WriteLine($"{$"{puts:N0} puts of {valueBytes:N0} B; CPU µs",-36}{"runs",10}{"RocksDB",10}{"ratio",8}");
    var ours = Measure(parent, path => new RunsEngine(path), valueBytes, puts);
    var theirs = Measure(parent, path => new RocksEngine(path), valueBytes, puts);
    bool met = true;
    foreach (((string name, double runs), (_, double rocks)) in ours.Times.Zip(theirs.Times))
    {
        Console.WriteLine($"{name,-36}{runs,10:F2}{rocks,10:F2}{runs / rocks,8:F2}{(runs <= rocks ? "" : "  MISSED")}");
        met &= runs <= rocks;
    }

    Console.WriteLine($"{"bytes written for each byte put",-36}{ours.Amplification,10:F2}{theirs.Amplification,10:F2}");
    Console.WriteLine();
    return met;
}

static (List<(string, double)> Times, double Amplification) Measure(string parent, Func<string, IEngine> open, int valueBytes, int puts)
{
    DirectoryInfo data = Directory.CreateDirectory(Path.Combine(parent, $"quorleans-runs-{Guid.NewGuid():N}"));
    try
    {
        using IEngine engine = open(data.FullName);
        var workload = new Workload(engine, data.FullName, valueBytes, puts);
        return (workload.Run(), workload.Amplification);
    }
    finally
    {
        data.Delete(recursive: true);
    }
}
