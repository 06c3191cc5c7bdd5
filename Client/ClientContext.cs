namespace Quorleans.Client;

/// <summary>The objects that all commands of a process share. Tests replace them.</summary>
internal sealed class ClientContext
{
    /// <summary>The output of commands.</summary>
    public required ClientOutput Output { get; init; }

    /// <summary>Connects to clusters.</summary>
    public required IClusterConnector Connector { get; init; }

    /// <summary>Creates the client of an embedded cluster's process.</summary>
    public required Func<Endpoint, INodeAdmin> NodeAdmin { get; init; }

    /// <summary>Creates the cluster of a demonstration.</summary>
    public required Func<IDemoCluster> DemoCluster { get; init; }

    /// <summary>Opens standard input; null while it is the running script. Commands use <see cref="OpenInput()"/>.</summary>
    public Func<Stream>? Input { get; set; } = Console.OpenStandardInput;

    /// <summary>The last read of standard input, which may go on after its command was interrupted.</summary>
    public Task LastRead { get; private set; } = Task.CompletedTask;

    /// <summary>The clock, whose monotonic times are in histories.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Makes the name of a written file durable.</summary>
    public Action<string> SyncName { get; set; } = FileSync.SyncName;

    /// <summary>The interrupts of the running command. A prompt begins a scope for each of its queries.</summary>
    public Interrupts? Interrupts { get; set; }

    /// <summary>The options that every command takes.</summary>
    public GlobalOptions Options { get; } = new();

    /// <summary>Opens standard input for a command, which Ctrl-C can interrupt while it reads.</summary>
    /// <exception cref="ClientException">Standard input is the running script.</exception>
    public Stream OpenInput()
    {
        Func<Stream> input = Input ?? throw ClientException.Usage("standard input is the script that runs; name a file instead of -");
        return OpenInput(input, isTerminal: true);
    }

    /// <summary>Opens a pipe or a device for a command, which Ctrl-C can interrupt while it reads.</summary>
    /// <param name="open">Opens it; may wait.</param>
    /// <param name="isTerminal">Whether it may be the terminal, whose next line an interrupted read would take.</param>
    public Stream OpenInput(Func<Stream> open, bool isTerminal) => new CancellableInput(open, isTerminal ? read => LastRead = read : null);
}
