using System.CommandLine;
using Quorleans.Clerk;

namespace Quorleans.Client.Commands;

/// <summary><c>put KEY VALUE</c>: sets a key.</summary>
internal sealed class PutCommand : ClusterCommand
{
    private readonly Argument<string> _key = KeyValueArguments.Key();
    private readonly Argument<string?> _value = new("VALUE")
    {
        Description = "The value: UTF-8 text, up to 1 MiB; \"\" is the empty value, and - reads the bytes of standard input.", Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _file = new("--file") { Description = "A file with the value, as raw bytes.", HelpName = "FILE" };

    private readonly Option<string?> _ttl = new("--ttl") { Description = "Remove the key after this time, such as 30s, 5m or 1h.", HelpName = "TIME" };
    private readonly Option<string?> _lease = new("--lease") { Description = "Remove the key when this lease ends (see: lease --help).", HelpName = "LEASE" };

    public PutCommand(ClientContext context)
        : base(context, "put", "Set a key to a value.",
            "Keys with the same {tag}, as in {u7}name and {u7}mail, are in one shard, because only the tag is hashed. One transaction can change them together (see: txn --help).",
            "put greeting hello", "put note \"two words\"", "put picture --file picture.png", "put now - < now.txt", "put session/7 ann --ttl 30m", "put -- -key -value")
    {
        Add(_key);
        Add(_value);
        Add(_file);
        Add(_ttl);
        Add(_lease);
        Validators.Add(result =>
        {
            bool hasValue = result.GetResult(_value) is { Tokens.Count: > 0 }, hasFile = result.GetResult(_file) is not null;
            if (!hasValue && !hasFile) result.AddError("put needs VALUE or --file FILE.");
            if (hasValue && hasFile) result.AddError("put takes VALUE or --file, not both.");
            if (result.GetResult(_ttl) is not null && result.GetResult(_lease) is not null) result.AddError("put takes --ttl or --lease, not both.");
        });
    }

    /// <inheritdoc/>
    protected override string? OutcomeHint => KeyValueArguments.OutcomeHint;

    /// <inheritdoc/>
    protected override async Task<int> ExecuteAsync(ParseResult parsed, ICluster cluster, CancellationToken cancellationToken)
    {
        byte[] key = ShellArguments.ToBytes(parsed.GetRequiredValue(_key));
        TimeSpan? ttl = parsed.GetValue(_ttl) is { } time ? Duration.Parse(time) : null;
        long? lease = parsed.GetValue(_lease) is { } number ? LeaseCommand.Parse(number) : null;
        string? file = parsed.GetValue(_file), text = parsed.GetValue(_value);
        byte[] value = file is not null || text == "-"
            ? await CommandFiles.ReadAsync(Context, file ?? "-", cluster.MaxValueBytes, cancellationToken)
            : ShellArguments.ToBytes(text!);
        long version = ttl is null && lease is null
            ? await cluster.Clerk.PutAsync(key, value, cancellationToken)
            : (await cluster.Clerk.ExecuteAsync(lease is null ? Do.Put(key, value, ttl!.Value) : Do.Put(key, value, lease.Value), cancellationToken)).Version;
        Output.WriteWritten(key, version, Json(parsed));
        return ExitCode.Ok;
    }
}
