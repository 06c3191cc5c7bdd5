using System.Collections;
using System.Dynamic;
using System.Globalization;
using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Gives ids to the objects of a state while it is written. They begin at 0; those of Orleans' serializer begin at 1.</summary>
/// <remarks>
/// Orleans' serializer reads a <c>$ref</c> as null if it has skipped the member with the <c>$id</c>. Such an object is written again, and
/// <see cref="ReadReferences"/> turns the repetition into a reference:
/// <code>
/// {"#_owner":{"$id":"2","Name":"ann"},"Payer":{"$id":"2=again3","Name":"ann"}}
/// </code>
/// </remarks>
internal sealed class WrittenReferences(StateModel model) : IReferenceResolver
{
    /// <summary>Separates the first id of an object from the number of its repetition.</summary>
    public const string Again = "=again";

    private readonly Dictionary<object, Definition> _known = new(ReferenceEqualityComparer.Instance);
    private readonly List<Definition> _hidden = [];
    private int _hiddenDepth;

    /// <summary>The next id.</summary>
    public int Count { get; set; }

    /// <summary>If only the odd values of a state are written: whether an object is in the rest of it. Otherwise null.</summary>
    public Func<object, bool>? IsOutside { get; init; }

    /// <summary>Whether a value has referred to an object that <see cref="IsOutside"/>. Its JSON is then void.</summary>
    public bool LeadsOutside { get; private set; }

    /// <summary>The written objects, by their ids.</summary>
    public IEnumerable<KeyValuePair<string, object>> Objects => _known.Select(static one => KeyValuePair.Create(one.Value.First, one.Key));

    /// <summary>Begins a value that Orleans' serializer skips. Disposing the result ends it.</summary>
    public HiddenScope Hide()
    {
        _hiddenDepth++;
        return new HiddenScope(this);
    }

    /// <summary>Lets the next occurrence of a completely written object repeat its content.</summary>
    public void RepeatNextTime(object value)
    {
        if (_known.TryGetValue(value, out Definition? known)) known.MustRepeat = true;
    }

    /// <summary>Whether an object has an id.</summary>
    public bool Knows(object value) => _known.ContainsKey(value);

    /// <inheritdoc/>
    public bool IsReferenced(object context, object value) =>
        _known.TryGetValue(value, out Definition? known) ? IsUsable(known) : LeadsOutside |= IsOutside?.Invoke(value) == true;

    /// <inheritdoc/>
    public string GetReference(object context, object value)
    {
        if (_known.TryGetValue(value, out Definition? known) && IsUsable(known)) return known.Id;
        LeadsOutside |= IsOutside?.Invoke(value) == true;
        string number = Count++.ToString(CultureInfo.InvariantCulture);
        string first = known?.First ?? number + TagOf(value);
        Definition definition = _known[value] = new Definition(first, known is null ? first : first + Again + number);
        if (_hiddenDepth > 0) _hidden.Add(definition);
        return definition.Id;
    }

    /// <inheritdoc/>
    public void AddReference(object context, string reference, object value) => throw new NotSupportedException();

    /// <inheritdoc/>
    public object ResolveReference(object context, string reference) => throw new NotSupportedException();

    private string? TagOf(object value) => value switch
    {
        ExpandoObject variables => Expandos.TagOf(variables),
        IEnumerable => model.CollectionOf(value.GetType())?.TagOf(value),
        _ => null,
    };

    private bool IsUsable(Definition definition) => !definition.MustRepeat || _hiddenDepth > 0;

    /// <summary>A value that Orleans' serializer skips.</summary>
    internal readonly struct HiddenScope(WrittenReferences? owner) : IDisposable
    {
        /// <inheritdoc/>
        public void Dispose()
        {
            if (owner is null || --owner._hiddenDepth > 0) return;
            foreach (Definition definition in owner._hidden) definition.MustRepeat = true;
            owner._hidden.Clear();
        }
    }

    private sealed record Definition(string First, string Id)
    {
        public bool MustRepeat { get; set; }
    }
}
