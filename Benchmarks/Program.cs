using System.CommandLine;
using Quorleans.Benchmarks.Application;
using Quorleans.Benchmarks.Archiving;
using Quorleans.Benchmarks.Handoff;
using Quorleans.Benchmarks.Idle;
using Quorleans.Benchmarks.MapReduce;
using Quorleans.Benchmarks.Overload;
using Quorleans.Benchmarks.Peers;
using Quorleans.Benchmarks.Processes;
using Quorleans.Benchmarks.Providers;
using Quorleans.Benchmarks.Scale;
using Quorleans.Benchmarks.SignalR;
using Quorleans.Benchmarks.Sql;
using Quorleans.Benchmarks.Storage;
using Quorleans.Benchmarks.Waterfall;

return await new RootCommand("Quorleans' measurements: each prints its figures beside the marks that they must meet, and ends with status 1 when one is missed.")
{
    new ApplicationCommand(),
    new ArchiveCommand(),
    new HandoffCommand(),
    new MapReduceCommand(),
    new OverloadCommand(),
    new CrowdCommand(),
    new ProcessesCommand(),
    new ProvidersCommand(),
    new PeersCommand(),
    new CapacityCommand(),
    new ScaleCommand(),
    new SignalRCommand(),
    new SqlCommand(),
    new StorageCommand(),
    new WaterfallCommand(),
    new IdleCommand(),
    new ClientsCommand(),
}.Parse(args).InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
