using System.CommandLine;

namespace Quorleans.Client.Commands;

/// <summary><c>node …</c>: the nodes of a cluster.</summary>
internal sealed class NodeCommand : Command
{
    public NodeCommand(ClientContext context)
        : base("node", "List, stop, start, drain, replace, add and remove nodes.")
    {
        Add(new NodeListCommand(context));
        Add(new NodeStopCommand(context));
        Add(new NodeStartCommand(context));
        Add(new NodeAddCommand(context));
        Add(new NodeDrainCommand(context));
        Add(new NodeReplaceCommand(context));
        Add(new NodeRemoveCommand(context));
    }
}
