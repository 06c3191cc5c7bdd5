using System.CommandLine;
using Quorleans.Growth;

// The program starts copies of itself as the application's processes.
if (args is [ShopHost.Command, .. string[] settings])
{
    await ShopHost.RunAsync(settings);
    return 0;
}

if (args is [Container.ProbeCommand])
{
    Console.Write(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);
    return 0;
}

ParseResult parsed = new GrowthCommand().Parse(args);
int status = await parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
return parsed.Errors.Count > 0 ? 2 : status;
