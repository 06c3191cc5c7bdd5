using System.CommandLine;
using Quorleans.Clerk;
using Quorleans.Client.Transactions;

namespace Quorleans.Client.Commands;

/// <summary><c>txn</c>: compares keys, and depending on that runs one of two lists of operations, in one step.</summary>
internal sealed class TxnCommand : ClusterCommand
{
    private readonly Option<string[]> _if = Statements("--if", "COMPARE", "A comparison; all must be true. KEY exists, KEY missing, KEY version =|!=|<|> N, KEY value =|!=|<|> VALUE.");
    private readonly Option<string[]> _then = Statements("--then", "OPERATION", $"An operation that runs if all comparisons are true: {OperationArguments.StepUsage}.");
    private readonly Option<string[]> _else = Statements("--else", "OPERATION", "An operation that runs if a comparison is false.");

    private readonly Option<string?> _file = new("--file")
    {
        Description = "Read statements from a file too, one a line: if COMPARE, then OPERATION, else OPERATION; - is standard input.",
        HelpName = "FILE",
    };

    private readonly Option<bool> _exitCode = new("--exit-code") { Description = "Exit status 3 when the else branch ran." };

    public TxnCommand(ClientContext context)
        : base(context, "txn",
            "Compare keys, and run one of two lists of operations, all in one step (a transaction).",
            "A transaction is atomic, and executed exactly once. Operations run in order, and each sees the effects of earlier ones; comparisons see the state before the transaction. "
            + "A missing key has version 0, and every comparison of its value is false. The keys may be in any shards; a transaction is faster if they share a shard, as keys with the same {tag} do: {u7}name and {u7}mail. "
            + "Words within a statement are separated and quoted as in the console.",
            "txn --if \"{u7}name missing\" --then \"put {u7}name Ann\" --then \"append {u7}log created;\" --else \"get {u7}name\"",
            "txn --if \"{lock}owner value = me\" --then \"del {lock}owner\" --exit-code",
            "txn --if \"ann exists\" --then \"increment ann -5\" --then \"increment bob 5\"",
            "txn --then \"get ann\" --then \"get bob\"",
            "txn --file transfer.txn        (lines such as: then put ann \"ninety dollars\")")
    {
        foreach (Option option in (Option[])[_if, _then, _else, _file, _exitCode]) Add(option);
        Validators.Add(result =>
        {
            if (result.GetResult(_if) is null && result.GetResult(_then) is null && result.GetResult(_else) is null && result.GetResult(_file) is null)
                result.AddError("There is nothing to do: give --if, --then, --else or --file.");
        });
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => KeyValueArguments.OutcomeHint;

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        TxnStatements statements = new(Output.WriteWarning);
        foreach (string statement in parsed.GetValue(_if) ?? []) statements.AddIf(statement);
        foreach (string statement in parsed.GetValue(_then) ?? []) statements.AddThen(statement);
        foreach (string statement in parsed.GetValue(_else) ?? []) statements.AddElse(statement);
        if (parsed.GetValue(_file) is { } path)
        {
            await using Stream file = CommandFiles.OpenRead(Context, path);
            await statements.AddLinesAsync(file, path == "-" ? "standard input" : path, cancellationToken);
        }

        TxnResult result = await cluster.Clerk.TransactAsync(statements.Build(), cancellationToken);
        Output.WriteTransaction(result, Json(parsed));
        return result.Succeeded || !parsed.GetValue(_exitCode) ? ExitCode.Ok : ExitCode.NotMet;
    }

    private static Option<string[]> Statements(string name, string what, string description) =>
        new(name) { Description = description, HelpName = what, Arity = ArgumentArity.OneOrMore, AllowMultipleArgumentsPerToken = false };
}
