namespace Quorleans.Providers.Shapes;

/// <summary>Finds the stored states that a grain class no longer reads, so that its grains would begin empty.</summary>
/// <param name="grain">The build's class.</param>
/// <param name="recorded">Its grain type in the catalog, or null.</param>
/// <param name="services">The build's services.</param>
internal sealed class AbandonedStates(Type grain, GrainShape? recorded, IServiceProvider services)
{
    private readonly string? _journal = Journals.NameOf(grain);
    private readonly string? _form = Journals.FormOf(grain, services);
    private readonly bool _choosesName = Journals.ChoosesName(grain);
    private readonly string[] _former = recorded is null ? [] : [.. FormerNames(grain, recorded)];

    /// <summary>Whether the catalog alone cannot exclude such states. That of 0.8 lacks the names of journals.</summary>
    public bool MayExist => _former.Length > 0 || _journal is not null;

    /// <summary>Returns null unless a state is abandoned.</summary>
    public ClassChange? Inspect(string name, ReadOnlySpan<byte> content)
    {
        if (_choosesName) return null;
        if (Journals.FormOf(content) is not { } form || _journal is null)
            return _former.Contains(name) ? ClassChange.Undeclared(grain, name) : null;
        if (name != _journal) return ClassChange.RenamedJournal(grain, name, _journal);
        return _form is null || _form == form ? null : ClassChange.SwitchedJournal(grain, form, _form);
    }

    private static IEnumerable<string> FormerNames(Type grain, GrainShape recorded) => recorded.States.Keys.Concat(recorded.Wrapped ?? [])
        .Except(GrainClasses.StatesOf(grain).Select(static state => state.Name))
        .Except(GrainClasses.WrappedOf(grain).Select(static state => state.Name));
}
