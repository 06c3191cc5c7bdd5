namespace Quorleans.Hosting;

/// <summary>The host's ways to stop and start nodes, as a service of each silo that runs no application.</summary>
/// <param name="StopAsync">Stops the silo's own node; abruptly if the argument is true.</param>
/// <param name="StartAsync">Starts a node by its name; null if each node is a process of its own.</param>
internal sealed record NodeControl(Func<bool, Task> StopAsync, Func<string, Task>? StartAsync);
