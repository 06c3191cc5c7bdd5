namespace Quorleans.Providers.Shapes;

/// <summary>One version of a class, a struct or an enum in the catalog.</summary>
/// <param name="Name">See <see cref="TypeShape.Name"/>.</param>
internal sealed record ClassShape(string Name)
{
    /// <summary>Its aliases; null for none.</summary>
    public string[]? Aliases { get; init; }

    /// <summary>Its stored members, also the inherited ones.</summary>
    public MemberShape[] Members { get; init; } = [];

    /// <summary>The names of the computed properties, which are written and never read; null for none.</summary>
    public string[]? Computed { get; init; }

    /// <summary>The members that it and its base classes retire; null for none.</summary>
    public RetiredShape[]? Retired { get; init; }

    /// <summary>The aliases or names of its base classes, by <see cref="MemberShape.Level"/>; null for none, and from 0.7.</summary>
    public string[]? Bases { get; init; }

    /// <summary>See <see cref="StoredConversions.Of"/>; null for none, and from 0.7.</summary>
    public Dictionary<string, int>? Conversions { get; init; }

    /// <summary>The numbers of an enum, by their names; null for other types.</summary>
    public Dictionary<string, decimal>? Values { get; init; }

    /// <summary>Whether it is an enum of flags.</summary>
    public bool IsFlags { get; init; }

    /// <summary>Orders the versions by their first appearance.</summary>
    public long First { get; init; }

    /// <summary>Orders the versions by their last deployment. A rollback raises it.</summary>
    public long Last { get; init; }

    /// <summary>The <see cref="First"/> of the version that was deployed when this one appeared; 0 for none, and from 0.7.</summary>
    public long After { get; init; }

    /// <summary>Whether a name of the JSON is retired. Json.NET ignores case.</summary>
    public bool Retires(string stored) =>
        Retired?.Any(one => one.Name.Equals(stored.TrimStart('#'), StringComparison.OrdinalIgnoreCase)) == true;

    /// <summary>The member with a name of the JSON, or null.</summary>
    public MemberShape? Find(string stored)
    {
        string name = stored.TrimStart('#');
        return Array.Find(Members, member => member.Name == name) ?? Array.Find(Members, member => member.Source == name);
    }

    /// <summary>The first name or id that its attributes forbid, or null. Such a version is neither read nor written.</summary>
    public ClassChange? FindConflict()
    {
        foreach (MemberShape member in Members)
        {
            foreach (string name in (string[])[member.Name, .. member.Former ?? []])
            {
                if (name != member.Name && Members.Any(other => other.Name == name)) return ClassChange.Reused(this, member.Name, name);
                if (Retires(name)) return ClassChange.RetiredName(this, member.Name, name);
            }

            if (Retired?.FirstOrDefault(one => one.Id is not null && one.Id == member.Id && one.Level == member.Level) is { } retired)
                return ClassChange.RetiredId(this, member.Name, retired);
        }

        return null;
    }

    /// <summary>The name of an enum's number, or those of its flags with commas; null if it has none.</summary>
    public string? NameOf(decimal number)
    {
        if (Values?.FirstOrDefault(value => value.Value == number).Key is { } name) return name;
        if (!IsFlags || Values is null || number <= 0 || !decimal.IsInteger(number)) return null;
        (Int128 rest, List<string> names) = ((Int128)number, []);
        foreach ((string flag, decimal bits) in Values.Where(static value => value.Value > 0).OrderByDescending(static one => one.Value))
        {
            if ((rest & (Int128)bits) != (Int128)bits) continue;
            rest -= (Int128)bits;
            names.Insert(0, flag);
        }

        return rest == 0 ? string.Join(", ", names) : null;
    }
}

/// <summary>A <see cref="RetiredMemberAttribute"/>. Its values are those of the former <see cref="MemberShape"/>.</summary>
internal sealed record RetiredShape(string Name, uint? Id = null, int Level = 0);

/// <summary>A member of a <see cref="ClassShape"/>.</summary>
/// <param name="Name">Its name in the JSON, without a leading <c>#</c>.</param>
/// <param name="Type">Its declared type.</param>
internal sealed record MemberShape(string Name, TypeShape Type)
{
    /// <summary>Its name in the code if that is another one. The mark of a default value has it.</summary>
    public string? Source { get; init; }

    /// <summary>Its explicit <c>[Id]</c>, or null.</summary>
    public uint? Id { get; init; }

    /// <summary>The number of classes between the declaring one and <see cref="object"/>. Each class has its own ids.</summary>
    public int Level { get; init; }

    /// <summary>The former names that attributes give it; null for none.</summary>
    public string[]? Former { get; init; }

    /// <summary>Whether an attribute says that it has nothing to do with earlier members of its id.</summary>
    public bool IsNew { get; init; }
}
