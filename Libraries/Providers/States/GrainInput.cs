using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace Quorleans.Providers.States;

/// <summary>An input of a MapReduce job: <c>grains:TYPE</c>, optionally with <c>?state=NAME&amp;service=ID&amp;prefix=P</c>.</summary>
/// <param name="Type">The grain type.</param>
/// <param name="Name">The name of the states; null for all.</param>
/// <param name="Scopes">The service and the prefix, if the type occurs in several.</param>
internal sealed record GrainInput(GrainType Type, string? Name, ScopeFilter Scopes)
{
    private const int MostTypesNamed = 30;
    private static readonly JsonWriterOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Reads an input. Its parts may have the <c>%</c> escapes of a URL.</summary>
    /// <exception cref="FormatException">The type is missing, or a setting is unknown or repeated.</exception>
    public static GrainInput Parse(string input)
    {
        string[] parts = input[(input.IndexOf(':', StringComparison.Ordinal) + 1)..].Split('?', 2);
        if (parts[0].Length == 0) throw new FormatException($"the input {input} names no grain type; `grains types` lists them");
        GrainInput result = new(GrainType.Create(Uri.UnescapeDataString(parts[0])), null, default);
        foreach (string setting in parts.Length == 1 ? [] : parts[1].Split('&'))
        {
            result = setting.Split('=', 2).Select(Uri.UnescapeDataString).ToArray() switch
            {
                ["state", var name] when result.Name is null => result with { Name = name },
                ["service", var service] when result.Scopes.ServiceId is null =>
                    result with { Scopes = result.Scopes with { ServiceId = service } },
                ["prefix", var prefix] when result.Scopes.KeyPrefix is null =>
                    result with { Scopes = result.Scopes with { KeyPrefix = prefix } },
                _ => throw new FormatException(
                    $"the input {input} has the setting '{setting}'; there are state=NAME, service=ID and prefix=P, each once. "
                    + "Give several inputs for several states"),
            };
        }

        return result;
    }

    /// <summary>Reads the states of several inputs as JSON objects, each in a line with its line feed. A state is read once.</summary>
    /// <param name="snapshot">One snapshot for all inputs.</param>
    /// <param name="inputs">The inputs.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    /// <returns>The lines. Each is valid until the next one is requested.</returns>
    /// <exception cref="FormatException">
    /// An input is malformed, names a type or a state that is not stored, or fits several scopes.
    /// </exception>
    /// <exception cref="QuorleansStorageException">A record cannot be read.</exception>
    public static async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(
        RangeReader snapshot, IEnumerable<string> inputs, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        List<(StateScope Scope, GrainInput Input)> selected = [];
        foreach (GrainInput input in inputs.Select(Parse))
            selected.Add((await input.FindScopeAsync(new StateCatalog(snapshot), cancellationToken).ConfigureAwait(false), input));
        ArrayBufferWriter<byte> line = new(), converted = new();
        using Utf8JsonWriter json = new(line, Json);
        StateSnapshot states = new(snapshot) { ShowsDamaged = true };
        foreach (var group in selected.GroupBy(static one => (one.Scope, one.Input.Type), static one => one.Input.Name))
        {
            HashSet<string?> names = [.. group], unseen = [.. names.Where(static name => name is not null)];
            await foreach (WholeState state in states.ReadAsync(group.Key.Scope, group.Key.Type, cancellationToken).ConfigureAwait(false))
            {
                (StateEntry entry, ReadOnlyMemory<byte> content, _) = state;
                unseen.Remove(entry.Name);
                if (!names.Contains(null) && !names.Contains(entry.Name) && entry.Damage is null) continue;
                if (!state.Checked().Entry.Record.Exists) continue;
                converted.ResetWrittenCount();
                using (StateDocument? document = StateDocument.TryParse(content))
                    if (document is not null) new PlainState(document, converted).Write(document.Root);
                Write(line, json, entry, content.Span, converted.WrittenSpan);
                yield return line.WrittenMemory;
            }

            if (unseen.Count > 0) throw new FormatException($"no grain of type '{group.Key.Type}' has a state '{unseen.First()}'");
        }
    }

    // The state's members are at the top level, because fields of records and parameters of typed mappers are found only there.
    private static void Write(
        ArrayBufferWriter<byte> line, Utf8JsonWriter json, StateEntry entry, ReadOnlySpan<byte> content, ReadOnlySpan<byte> plain)
    {
        line.ResetWrittenCount();
        json.Reset();
        json.WriteStartObject();
        json.WriteString("$grain"u8, entry.Grain.Type.ToString());
        if (Utf8.IsValid(entry.Grain.Key.AsSpan())) json.WriteString("$key"u8, entry.Grain.Key.AsSpan());
        else json.WriteBase64String("$keyBase64"u8, entry.Grain.Key.AsSpan());
        json.WriteString("$name"u8, entry.Name);
        if (plain.IsEmpty) json.WriteBase64String("$base64"u8, content);
        json.Flush();
        if (plain is [(byte)'{', _, _, ..])
        {
            line.Write(","u8);
            line.Write(plain[1..^1]);
        }
        else if (plain is [not (byte)'{', ..])
        {
            line.Write(",\"$value\":"u8);
            line.Write(plain);
        }

        line.Write("}\n"u8);
    }

    private async Task<StateScope> FindScopeAsync(StateCatalog snapshot, CancellationToken cancellationToken)
    {
        List<StateScope> scopes = await snapshot.ScopesAsync(Scopes, Type, cancellationToken).ConfigureAwait(false);
        if (scopes.Count == 1) return scopes[0];
        if (scopes.Count > 1)
        {
            throw new FormatException($"the grain type '{Type}' is stored under {string.Join(" and under ", scopes)}; "
                + $"choose one, as in 'grains:{Type}?service={scopes[0].ServiceId}&prefix={scopes[0].KeyPrefix}'");
        }

        List<GrainType> known = await snapshot.ScopesAsync(Scopes, cancellationToken)
            .SelectMany(scope => snapshot.TypesAsync(scope, cancellationToken)).Distinct().Take(MostTypesNamed + 1)
            .ToListAsync(cancellationToken).ConfigureAwait(false);
        string others = known.Count == 0 ? "no states" : string.Join(", ", known.Take(MostTypesNamed));
        if (known.Count > MostTypesNamed) others += " and more";
        throw new FormatException($"no state of the grain type '{Type}' is stored; there are {others}");
    }
}
