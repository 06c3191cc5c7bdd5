using System.CommandLine;
using System.Globalization;
using Quorleans.Client.States;
using Quorleans.Providers.States;
using Spectre.Console;

namespace Quorleans.Client.Commands;

/// <summary><c>grains types</c>: counts the stored states.</summary>
internal sealed class GrainsTypesCommand(ClientContext context) : GrainStoreCommand(
    context, "types", "Count the grains, states and bytes of each grain type.",
    "The command reads every state's record once. Bytes are those of the serialized states, in one replica. A cleared state leaves a small "
    + "record, unless its provider has DeleteStateOnClear.",
    "grains types", "grains types --service shop --json")
{
    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(
        ParseResult parsed, ICluster cluster, GrainStore store, CancellationToken cancellationToken)
    {
        GrainTypeCount[] counts;
        using (ProgressLine progress = new(Output, Context.Time, "counted", "states"))
            counts =
                await GrainTypeCount.CountAsync(store.Catalog, Grains.FilterOf(parsed), read => progress.Report(read), cancellationToken);
        if (Json(parsed)) WriteJson(counts);
        else if (counts.Length == 0)
            Output.Out.WriteLine($"no grain states are stored{(Grains.FilterOf(parsed) == default ? "" : " there")}");
        else foreach (var scope in counts.GroupBy(static count => (count.Service, count.Prefix))) WriteTable(scope.Key, scope);
        return ExitCode.Ok;
    }

    private void WriteTable((string Service, string Prefix) scope, IEnumerable<GrainTypeCount> counts)
    {
        Output.Out.WriteLine(
            $"service {GrainText.Quote(scope.Service)}{(scope.Prefix == "" ? "" : $", key prefix {GrainText.Quote(scope.Prefix)}")}");
        Table table = new Table { Border = Output.IsTerminal ? TableBorder.Rounded : TableBorder.Ascii2 }.BorderColor(Color.Grey);
        table.AddColumn("Type");
        foreach (string name in (string[])["Grains", "States", "Cleared", "Size"])
            table.AddColumn(new TableColumn(name).RightAligned().NoWrap());
        foreach (GrainTypeCount count in counts)
        {
            table.AddRow(
                Markup.Escape(GrainText.Escape(count.Type)), Number(count.Grains), Number(count.States), Number(count.Cleared),
                JobReports.Size(count.Bytes));
        }

        Output.Ansi.Write(table);

        static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);
    }

    private void WriteJson(GrainTypeCount[] counts)
    {
        GrainLines lines = new(Output.IsTerminal);
        foreach (GrainTypeCount count in counts)
        {
            Output.WriteRaw(lines.Write(json =>
            {
                json.WriteString("service", count.Service);
                json.WriteString("prefix", count.Prefix);
                json.WriteString("type", count.Type);
                json.WriteNumber("grains", count.Grains);
                json.WriteNumber("states", count.States);
                json.WriteNumber("cleared", count.Cleared);
                json.WriteNumber("bytes", count.Bytes);
            }).Span);
        }
    }
}
