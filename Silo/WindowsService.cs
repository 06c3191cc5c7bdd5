using Microsoft.Extensions.Hosting.WindowsServices;
using Microsoft.Extensions.Logging.EventLog;

namespace Quorleans.Silo;

/// <summary>Runs the program under the service manager of Windows, which starts it without a console and stops it by a call instead of a signal.</summary>
internal static class WindowsService
{
    /// <summary>Whether the service manager has started this process.</summary>
    public static bool IsManaged => WindowsServiceHelpers.IsWindowsService();

    /// <summary>Runs the program until the service manager stops it.</summary>
    /// <param name="args">The arguments of the program.</param>
    /// <returns>The exit status.</returns>
    public static async Task<int> RunAsync(string[] args)
    {
        // Services start in the folder of Windows.
        Environment.CurrentDirectory = AppContext.BaseDirectory;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ApplicationName = "Quorleans.Silo" });
        builder.Services.AddWindowsService(static service => service.ServiceName = "Quorleans");
        // The program has already selected the lines of its log. The event log's own filter would drop those below a warning.
        if (OperatingSystem.IsWindows())
            builder.Logging.AddFilter<EventLogLoggerProvider>(typeof(WindowsService).FullName, LogLevel.Information);
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = Server.StopTimeout + TimeSpan.FromSeconds(5));
        builder.Services.AddHostedService(services => new Program(args, services.GetRequiredService<ILogger<Program>>()));
        using IHost host = builder.Build();
        await host.RunAsync();
        return ExitStatus.Stopped;
    }

    private sealed class Program(string[] args, ILogger<Program> eventLog) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using EventLogWriter errors = new(eventLog);
            Console.SetError(errors);
            int status = await ServerCommand.InvokeAsync(args, async (options, signal) =>
            {
                using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(signal, stoppingToken);
                return await Server.RunAsync(options, stop.Token);
            });
            // The service manager restarts a service only if its process ends without having been stopped.
            if (!stoppingToken.IsCancellationRequested) Environment.Exit(status);
        }
    }
}
