using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Quorleans.Client.Commands;
using Quorleans.Client.Interactive;
using Quorleans.Sql;

namespace Quorleans.Client.Sql;

/// <summary>Reads queries that end with a semicolon: from a terminal with a prompt, or from a pipe.</summary>
/// <param name="context">The console.</param>
/// <param name="run">Runs one query.</param>
internal sealed class SqlPrompt(ClientContext context, Func<string, CancellationToken, Task<int>> run)
{
    private const int LongestQuery = 1 << 20;
    private readonly bool _isTerminal = context.Output.IsTerminal && !Console.IsInputRedirected;
    private string _pending = "";

    /// <summary>Runs all queries. Those of a pipe end at the first error.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await foreach (string line in _isTerminal ? ReadTerminalAsync(cancellationToken) : ReadPipeAsync(cancellationToken))
        {
            if (_pending.Length == 0 && line.Trim().TrimEnd(';') is "exit" or "quit") return;
            _pending = $"{_pending}{line}\n".TrimStart();
            if (_pending.Length > LongestQuery) throw ClientException.Usage($"a query has more than {LongestQuery} characters");
            while (line.Contains(';') && SqlText.FindEnd(_pending) is { } end)
            {
                (string query, _pending) = (_pending[..end], _pending[(end + 1)..].TrimStart());
                await (_isTerminal ? RunTypedAsync(query) : run(query, cancellationToken));
            }
        }

        if (!_isTerminal && _pending.Length > 0) await run(_pending, cancellationToken);
    }

    private async Task<int> RunTypedAsync(string query)
    {
        using Interrupts.Scope scope = context.Interrupts!.Begin();
        return await FailureReport.GuardAsync(context.Output, outcomeHint: null, () => run(query, scope.Token));
    }

    private IAsyncEnumerable<string> ReadPipeAsync(CancellationToken cancellationToken) =>
        ScriptLines.ReadAsync(context.OpenInput(), "standard input", LongestQuery, cancellationToken).Select(static line =>
            Utf8.IsValid(line) ? Encoding.UTF8.GetString(line) : throw ClientException.Usage("standard input is not valid UTF-8"));

    private async IAsyncEnumerable<string> ReadTerminalAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        CommandHistory history = new(CommandHistory.DefaultFile() + "-sql");
        LineEditor editor = new(
            ReadKey, context.Output.Out, static () => Console.WindowWidth, history, Complete, TerminalInput.ArrivesAtConsole);
        context.Output.Out.WriteLine("End each query with a semicolon.\n`show tables;` lists the tables, `exit` or Ctrl-D leaves.");
        while (true)
        {
            Console.TreatControlCAsInput = true;
            string? line = await Task.Run(() => editor.Read(_pending.Length == 0 ? "sql> " : "...> "), cancellationToken)
                .WaitAsync(cancellationToken);
            Console.TreatControlCAsInput = false;
            if (line is null) yield break;
            if (!string.IsNullOrWhiteSpace(line)) history.Add(line);
            yield return line;
        }
    }

    // A tab at the beginning of a line is the indentation of a pasted query.
    private static Completion Complete(string text) =>
        text.Length == 0 ? Completion.None : Completion.Of(["select", "describe", "exit"], text);

    private ConsoleKeyInfo? ReadKey()
    {
        ConsoleKeyInfo? key = CommandConsole.ReadKey();
        if (key is { Key: ConsoleKey.C, Modifiers: ConsoleModifiers.Control }) _pending = "";
        return key;
    }
}
