using Quorleans.Hosting;

namespace Quorleans.Client.States;

/// <summary>Decides which grain a typed name means.</summary>
/// <remarks>
/// Orleans' logs and exports have integer keys in hexadecimal, so <c>42</c> may be the integer 42, the integer 66, or a text.
/// </remarks>
internal static class GrainKeys
{
    /// <summary>Picks the grain of a name.</summary>
    /// <param name="name">The name.</param>
    /// <param name="names">Knows the kinds of keys.</param>
    /// <param name="exists">Whether the command finds anything of a grain.</param>
    /// <param name="writes">Whether the command changes the grain.</param>
    /// <param name="notes">Gets a line if the user may have meant another grain.</param>
    /// <exception cref="ClientException">The name is ambiguous.</exception>
    public static async Task<GrainId> PickAsync(
        GrainName name, GrainNames names, Func<GrainId, ValueTask<bool>> exists, bool writes, TextWriter notes)
    {
        (KeyForm? known, KeyForm form) = (names.FormOf(name.Type), name.Readings[^1].Form);
        bool isConverted = form switch
        {
            KeyForm.Guid => true,
            KeyForm.Decimal => known is null or KeyForm.Decimal,
            _ => form == KeyForm.Hexadecimal && names.HasIntegers(name.Type),
        };
        if (!isConverted && name.In(KeyForm.Stored) is [var only]) return only;
        (GrainId typed, bool hasTyped) = await FindAsync(name, KeyForm.Stored, exists);
        if (!isConverted) return typed;
        (GrainId converted, bool hasConverted) = await FindAsync(name, form, exists);
        string key = GrainText.Quote(name.Key);

        if (form == KeyForm.Guid)
        {
            if (known == KeyForm.Guid) return hasTyped && !hasConverted ? typed : converted;
            if (hasTyped || hasConverted || known is not null || !writes) return hasConverted && !hasTyped ? converted : typed;
            throw ClientException.Usage($"no grain has the key {key}; for a new one with a Guid key write "
                + $"{names.KeyOf(converted)}, and for one with a string key add --key-type {GrainName.Text}");
        }

        if (known == KeyForm.Decimal)
        {
            if (!hasTyped) return converted;
            if (writes || !hasConverted)
            {
                throw ClientException.Usage($"the key {key} may mean {names.Of(converted)}{(hasConverted ? "" : " (not found)")}, or "
                    + $"{names.Of(typed)}, which Orleans stores and logs as {key}; add --key-type {GrainName.Integer} for the first, "
                    + $"or --key-type {GrainName.Text} for the second");
            }

            notes.WriteLine($"note: {key} is read as decimal; Orleans' logs use it for {names.Of(typed)}");
            return converted;
        }

        if ((hasTyped && hasConverted) || (writes && (!hasTyped || names.HasIntegers(name.Type))))
        {
            throw ClientException.Usage($"the key {key} may mean {names.Of(typed)}, or the integer key that Orleans stores as "
                + $"{names.Of(converted)}; add --key-type {GrainName.Text} for the first, "
                + $"or --key-type {GrainName.Integer} for the second");
        }

        if (hasConverted) notes.WriteLine($"note: {key} is read as an integer, which is stored as {names.KeyOf(converted)}");
        else if (hasTyped && GrainNames.TryPrint(typed, KeyForm.Decimal) is { } number)
            notes.WriteLine($"note: {key} is read as it is stored; as an integer key that is {number}");
        return hasConverted ? converted : typed;
    }

    /// <summary>A stored key as a command with this <c>--key-type</c> takes it.</summary>
    public static string Show(GrainId grain, GrainNames names, string? keyType) => keyType switch
    {
        null => names.KeyOf(grain),
        GrainName.Base64 => Convert.ToBase64String(grain.Key.AsSpan()),
        _ => GrainNames.TryPrint(grain, keyType == GrainName.Integer ? KeyForm.Decimal : KeyForm.Stored)
            ?? throw ClientException.Usage($"{names.Of(grain)} has no integer key; leave out --key-type"),
    };

    // A key with a backslash has two readings in each form.
    private static async Task<(GrainId Grain, bool Exists)> FindAsync(GrainName name, KeyForm form, Func<GrainId, ValueTask<bool>> exists)
    {
        GrainId[] found = await name.In(form).ToAsyncEnumerable().Where((grain, _) => exists(grain)).ToArrayAsync();
        if (found is not [var literal, var unescaped]) return (found.FirstOrDefault(name.In(form)[0]), found.Length > 0);
        throw ClientException.Usage($"two grains fit this key; add --key-type {GrainName.Base64}, and write "
            + $"{Convert.ToBase64String(literal.Key.AsSpan())} if its backslashes are characters, "
            + $"or {Convert.ToBase64String(unescaped.Key.AsSpan())} if they begin escapes");
    }
}
