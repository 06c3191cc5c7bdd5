using System.CommandLine;
using Quorleans.Client.States;
using Quorleans.Providers.Storage;

namespace Quorleans.Client.Commands;

/// <summary>A command that changes one state, if it still has the ETag that the user saw.</summary>
internal abstract class GrainChangeCommand : OneGrainCommand
{
    /// <summary>A part of the help of each such command.</summary>
    protected const string ChangeHelp = "The state must still have the ETag that `grains get` showed; otherwise nothing changes and the "
        + "exit status is 3. An active grain keeps its old state until it reads it again or its next write fails with the usual conflict. "
        + "The command needs the role operate. ";

    private readonly Option<string?> _etag = new("--etag") { Description = "The ETag that the state must have.", HelpName = "ETAG" };
    private readonly Option<bool> _force = new("--force") { Description = "Change the state whatever its ETag is." };

    protected GrainChangeCommand(ClientContext context, string name, string description, string details, params string[] examples)
        : base(context, name, description, details, examples)
    {
        Add(_etag);
        Add(_force);
        OptionRules.RefuseEmpty(_etag);
        Validators.Add(result =>
        {
            if (result.GetResult(_etag) is not null && result.GetValue(_force))
                result.AddError($"{name} takes --etag or --force, not both.");
        });
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => "`grains get` shows the state";

    /// <summary>Refuses the change unless the user named the state's ETag or waived it. A missing or cleared state needs neither.</summary>
    /// <exception cref="ClientException">The ETag is missing, or another one.</exception>
    protected void CheckETag(ParseResult parsed, string state, StateETag stored, bool exists)
    {
        string? given = parsed.GetValue(_etag);
        if (given is null && exists && !parsed.GetValue(_force))
        {
            throw ClientException.Usage(
                $"{state} exists; add --etag with the ETag that `grains get` showed (it is {stored.Text} at the moment), or --force");
        }

        // The sign is no part of the record's version, and is easily lost in a copy.
        if (given is null || given.TrimEnd('+') == stored.Text?.TrimEnd('+')) return;
        throw GrainOptions.NotFound(stored.Text is null
            ? $"{state} is not stored, so it does not have the ETag {GrainText.Escape(given)}; nothing was written"
            : $"{state} changed: its ETag is {stored.Text}, not {GrainText.Escape(given)}. Nothing was written; read it again");
    }

    /// <summary>Prints the result of a change.</summary>
    protected int Report(ParseResult parsed, string state, string effect, StateETag etag)
    {
        if (Json(parsed)) Output.WriteJson(line => line.WriteString("etag", etag.Text));
        else Output.Out.WriteLine($"ok, {state} {effect}{(etag.Text is null ? "" : $", ETag {etag.Text}")}");
        return ExitCode.Ok;
    }
}
