using System.Globalization;
using System.Text;
using Quorleans.Providers.States;

namespace Quorleans.Client.States;

/// <summary>Turns a key that a user typed into the keys that Orleans stores.</summary>
/// <remarks>
/// Orleans stores a Guid as 32 digits, an integer in hexadecimal, and an extension after a <c>+</c>. The store does not say which kind a
/// grain type uses, so <c>42</c> may be the text, the integer 42 (<c>2A</c>), or the integer 66.
/// </remarks>
internal static class GrainKeys
{
    /// <summary>The values of <c>--key-type</c>.</summary>
    public const string Text = "text", Integer = "integer", Base64 = "base64";

    /// <summary>Splits <c>TYPE/KEY</c> at its first slash, as Orleans does.</summary>
    /// <exception cref="ClientException">It has none.</exception>
    public static (GrainType Type, string Key) Parse(string grain) => grain.Split('/', 2) is [{ Length: > 0 } type, var key]
        ? (new GrainType(Encoding.UTF8.GetBytes(type)), key)
        : throw ClientException.Usage($"--grain is {GrainText.Quote(grain)}; write TYPE/KEY, such as cart/ann");

    /// <summary>The grains that a key may stand for. The first has the key as it was typed, unless a kind is given.</summary>
    /// <param name="type">The grain type.</param>
    /// <param name="key">The key.</param>
    /// <param name="kind">The value of <c>--key-type</c>, or null.</param>
    /// <exception cref="ClientException">The key is not of that kind.</exception>
    public static GrainId[] Of(GrainType type, string key, string? kind)
    {
        GrainId typed = new(type, new IdSpan(ShellArguments.ToBytes(key)));
        IdSpan? stored = kind switch
        {
            null => TypedKeys.OfGuid(key) ?? TypedKeys.OfInteger(key),
            Integer => TypedKeys.OfInteger(key)
                ?? throw ClientException.Usage($"{GrainText.Quote(key)} is no integer key; write 42 or 42+extension"),
            Base64 => System.Buffers.Text.Base64.IsValid(key)
                ? new IdSpan(Convert.FromBase64String(key))
                : throw ClientException.Usage($"{GrainText.Quote(key)} is not Base64"),
            _ => null,
        };
        if (stored is not { } other || other == typed.Key) return [typed];
        return kind is null ? [typed, new GrainId(type, other)] : [new GrainId(type, other)];
    }

    /// <summary>Picks the grain that a key stands for.</summary>
    /// <param name="key">The key.</param>
    /// <param name="candidates">The result of <see cref="Of"/>.</param>
    /// <param name="stored">Those of them that are stored.</param>
    /// <param name="writes">
    /// Whether the command changes the grain. It then takes no number for an integer that is stored as another one.
    /// </param>
    /// <returns>The stored one; without one, the one that Orleans would use.</returns>
    /// <exception cref="ClientException">The key is ambiguous.</exception>
    public static GrainId Pick(string key, GrainId[] candidates, IReadOnlyList<GrainId> stored, bool writes)
    {
        if (candidates is not [var typed, var other]) return candidates[0];
        if (TypedKeys.OfGuid(key) is not null) return stored.Count > 0 ? stored[0] : writes ? throw AmbiguousGuid(key, other) : typed;
        if (stored.Count == 1 && (stored[0] == typed || !writes)) return stored[0];
        return stored.Count == 0 && !writes ? typed : throw ClientException.Usage(
            $"the key {GrainText.Quote(key)} may mean {GrainText.Of(typed)}, or the integer key that Orleans stores as "
            + $"{GrainText.Of(other)}; add --key-type {Text} for the first, or --key-type {Integer} for the second");
    }

    /// <summary>A stored key as a command with this <c>--key-type</c> takes it.</summary>
    public static string Show(GrainId grain, string? kind)
    {
        if (kind == Base64) return Convert.ToBase64String(grain.Key.AsSpan());
        if (kind != Integer) return TextEscaper.Escape(grain.Key.AsSpan());
        return grain.TryGetIntegerKey(out long number, out string? extension)
            ? number.ToString(CultureInfo.InvariantCulture) + (extension is null ? "" : "+" + GrainText.Escape(extension))
            : throw ClientException.Usage($"{GrainText.Of(grain)} has no integer key; leave out --key-type");
    }

    private static ClientException AmbiguousGuid(string key, GrainId asGuid) => ClientException.Usage(
        $"no grain has the key {GrainText.Quote(key)}; for a new one with a Guid key write "
        + $"{GrainText.Escape(asGuid.Key.ToString() ?? "")}, and for one with a string key add --key-type {Text}");
}
