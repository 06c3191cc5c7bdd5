using System.CommandLine;

namespace Quorleans.Growth;

/// <summary>The command line.</summary>
internal sealed class GrowthCommand : RootCommand
{
    private readonly Option<int?> _memory = Number("--memory", "The MiB of each container. Default: 512.", least: 128);
    private readonly Option<int?> _orders = Number("--orders", "The number of orders. Default: ten times the memory budget.", least: 1);
    private readonly Option<int?> _kept = Number("--keep", "The MiB of own objects that each process gathers meanwhile.", least: 0);
    private readonly Option<int?> _disk = Number("--disk", "Outgrow disks of this many MiB instead, with nine processes.", least: 256);

    public GrowthCommand()
        : base("Grows an application in three small containers, under faults. Exit status 1: data was lost, or memory ran out.")
    {
        Add(_memory);
        Add(_orders);
        Add(_kept);
        Add(_disk);
        SetAction(RunAsync);
    }

    private static Option<int?> Number(string name, string description, int least)
    {
        Option<int?> option = new(name) { Description = description, HelpName = "N" };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, out int value) && value < least)
                result.AddError($"{name} must be at least {least}.");
        });
        return option;
    }

    private async Task<int> RunAsync(ParseResult parsed)
    {
        using Cgroups cgroups = new();
        Container container = await Container.CreateAsync(parsed.GetValue(_memory) ?? 512, cgroups);

        // The small disks are in memory, which a cgroup would count.
        if (parsed.GetValue(_disk) is not null) container = container with { Wrapper = [] };
        long budgetBytes = container.HeapBytes / 5 * 2;
        int orders = parsed.GetValue(_orders) ?? (int)(10 * budgetBytes / Order.MeanLength);
        DirectoryInfo folder = Directory.CreateTempSubdirectory("quorleans-growth-");
        string subject = parsed.GetValue(_disk) is { } size ? $"Disks of {size} MiB" : $"{orders} orders";
        Console.WriteLine($"{subject} in {container}. Data and logs are in {folder}, and stay there after a failure.");
        try
        {
            if (parsed.GetValue(_disk) is { } mebibytes)
            {
                await using DiskRun run = new(folder.FullName, container, mebibytes);
                await run.RunAsync();
            }
            else
            {
                await using ShopCluster cluster = new(folder.FullName, container);
                await new GrowthRun(cluster, orders, parsed.GetValue(_kept) ?? 0).RunAsync();
            }
        }
        catch (Exception e) when (e is InvalidOperationException or TimeoutException)
        {
            await Console.Error.WriteLineAsync($"FAILED: {e.Message}");
            return 1;
        }

        folder.Delete(recursive: true);
        Console.WriteLine($"Passed in {container}: nothing was lost, and no process ran out of memory.");
        return 0;
    }
}
