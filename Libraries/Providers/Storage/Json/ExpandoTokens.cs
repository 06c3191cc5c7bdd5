using System.Dynamic;
using System.Globalization;
using System.Numerics;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Follows a reader through the <see cref="Expandos"/> of a record, and translates their tokens for Json.NET.</summary>
internal sealed class ExpandoTokens(JsonSerializer serializer)
{
    private const string ExpandoName = "System.Dynamic.ExpandoObject, System.Linq.Expressions";
    private const string ListName = "System.Collections.Generic.List`1[[System.Object, System.Private.CoreLib]], System.Private.CoreLib";
    private static readonly JsonSerializer Plain = new();
    private readonly ReadTypes _types = (ReadTypes)serializer.SerializationBinder;
    private readonly Stack<OpenObject> _open = [];
    private readonly Dictionary<string, Type?> _found = [];

    /// <summary>The type that the id gives the variable whose name was just read, or null.</summary>
    public Type? NextType => _open.TryPeek(out OpenObject? owner) ? owner.Variables?.GetValueOrDefault(owner.Name) : null;

    /// <summary>Whether the current value is declared with Json.NET's converter; see <see cref="Expandos.Replace"/>.</summary>
    public bool ReplacesConverter { get; set; }

    /// <summary>Whether some JSON may have an <see cref="ExpandoObject"/>.</summary>
    public static bool OccurIn(ReadOnlySpan<byte> json) => json.IndexOf("\"System.Dynamic.ExpandoObject,"u8) >= 0;

    /// <summary>Converts the text of a variable.</summary>
    public static object Parse(string text, Type type)
    {
        if (type == typeof(DateTimeOffset)) return DateTimeOffset.Parse(text, CultureInfo.InvariantCulture);
        if (type == typeof(BigInteger)) return BigInteger.Parse(text, CultureInfo.InvariantCulture);
        return new JValue(text).ToObject(type, Plain)!;
    }

    /// <summary>Notes a token, and returns the text that replaces it, or null.</summary>
    public string? Translate(JsonToken token, object? value, int depth)
    {
        // The reader does not report each brace of a byte array, so only the depth shows which objects have ended.
        while (_open.TryPeek(out OpenObject? last) && last.Depth >= depth) _open.Pop();
        if (token == JsonToken.StartObject) _open.Push(new(depth));
        if (value is not string text || !_open.TryPeek(out OpenObject? owner) || owner.Depth != depth - 1) return null;
        return token == JsonToken.PropertyName ? TranslateName(owner, text) : TranslateText(owner, text);
    }

    private string? TranslateName(OpenObject owner, string name)
    {
        owner.Name = name;
        if (owner.Variables is null) return null;

        // Json.NET binds a $type before it reads the next name. A converter that reads the tokens itself does not.
        owner.IsReadByConverter ??= owner.BindingsAtType == _types.Bindings;
        bool keepsEscapes = owner.IsReadByConverter.Value;

        // Version 0.9 gave such a converter an escape at each read, so its records have names with several.
        bool mayHaveStoredEscapes = keepsEscapes || ReplacesConverter;
        if (mayHaveStoredEscapes && name.TrimStart(Expandos.Escape) is ['$', ..] original) name = original;
        return !keepsEscapes && name is ['$' or Expandos.Escape, ..] ? Expandos.Escape + name : name;
    }

    private static bool IsList(string name)
    {
        string type = StateTypeNames.Split(name).Type;
        bool isCollection = type.StartsWith("System.Collections.", StringComparison.Ordinal);
        bool hasOneArgument = type.Split('[')[0].EndsWith("`1", StringComparison.Ordinal);
        return type.EndsWith("[]", StringComparison.Ordinal) || (isCollection && hasOneArgument);
    }

    private string? TranslateText(OpenObject owner, string text)
    {
        if (owner.HasType) return null;
        if (owner.Name == "$id") owner.Id = text;
        if (owner.Name != "$type") return null;
        owner.HasType = true;

        // A variable may have a type that no record may create, such as an anonymous one. Its members then become variables, too.
        bool isInExpando = _open.Any(static one => one.Variables is not null);
        if (isInExpando && Find(text) is null) text = IsList(text) ? ListName : ExpandoName;
        if (text == ExpandoName) owner.Variables = Expandos.ParseTag(owner.Id, Find);
        owner.BindingsAtType = _types.Bindings;
        return text;
    }

    private Type? Find(string name) => _found.TryGetValue(name, out Type? known) ? known : _found[name] = _types.TryParse(name);

    private sealed class OpenObject(int depth)
    {
        public int Depth => depth;

        public string Id { get; set; } = "";

        /// <summary>The last name that was read.</summary>
        public string Name { get; set; } = "";

        public bool HasType { get; set; }

        /// <summary>The value of <see cref="ReadTypes.Bindings"/> when its <c>$type</c> was read.</summary>
        public int BindingsAtType { get; set; }

        /// <summary>Whether a converter of the application reads it; null before its first variable.</summary>
        public bool? IsReadByConverter { get; set; }

        /// <summary>The types of its variables; null unless it is an <see cref="ExpandoObject"/>.</summary>
        public Dictionary<string, Type>? Variables { get; set; }
    }
}
