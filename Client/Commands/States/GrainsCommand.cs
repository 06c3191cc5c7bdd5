using System.CommandLine;

namespace Quorleans.Client.Commands;

/// <summary><c>grains …</c>: the stored states of an application's grains.</summary>
internal sealed class GrainsCommand : Command
{
    public GrainsCommand(ClientContext context)
        : base("grains", "List, read, correct, export and import the stored states of grains, without activating them.")
    {
        Add(new GrainsTypesCommand(context));
        Add(new GrainsListCommand(context));
        Add(new GrainsGetCommand(context));
        Add(new GrainsHistoryCommand(context));
        Add(new GrainsPutCommand(context));
        Add(new GrainsDeleteCommand(context));
        Add(new GrainsExportCommand(context));
        Add(new GrainsImportCommand(context));
    }
}
