using System.Globalization;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Rewriting;

/// <summary>Writes the provider's JSON without its omissions: a computed zero or false, and a struct that equals its default.</summary>
/// <remarks>Nobody reads the result as a state, so it is not checked. Not thread-safe.</remarks>
internal sealed class CompleteJson(StateJsonSerializer own, Type state) : IContractResolver
{
    private readonly StateContracts _contracts = own.Contracts;
    private readonly WritingContracts _writing = new(own.Contracts.Model);
    private readonly Dictionary<Type, JsonContract> _completed = [];
    private readonly bool _omitsNothing = state != typeof(object)
        && own.Contracts.Shapes.Within(state).All(type => own.Contracts.Shapes.Of(type)!.Computed is null);

    public BinaryData Write<T>(T? value)
    {
        if (_omitsNothing && own.TryWritePlain(value, mustShowAll: true) is { } plain) return plain;
        JsonSerializer serializer = _contracts.NewWriter(new(_contracts.Model), _contracts.NewTypeList());
        serializer.ContractResolver = this;
        using StringWriter text = new(CultureInfo.InvariantCulture);
        using StateJsonWriter writer = new(text) { StringEscapeHandling = StringEscapeHandling.EscapeNonAscii };
        try
        {
            ValueWriter.Write(writer, value, state, serializer);
            return BinaryData.FromString(text.ToString());
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A getter or a converter may fail on the default of a struct, which a write never shows to it.
            return own.Serialize(value);
        }
    }

    /// <inheritdoc/>
    public JsonContract ResolveContract(Type type)
    {
        if (_completed.TryGetValue(type, out JsonContract? contract)) return contract;
        _completed[type] = contract = _writing.ResolveContract(type);
        if (contract is not JsonObjectContract { Converter: null } members || _contracts.Model.HasConverter(type)) return contract;
        foreach (StateMember member in _contracts.Model.MembersOf(type))
        {
            bool isStruct = member.Default is ITuple or Enum || (member.Default is not null && !StateModel.IsFramework(member.Type));
            if (member.Role == MemberRole.Derived && Find(member.JsonName) is { } computed)
                (computed.NullValueHandling, computed.DefaultValueHandling) = (NullValueHandling.Include, DefaultValueHandling.Include);
            else if (isStruct && member.HiddenNames is [var name, ..] && Find(name) is { } mark)
                (mark.ValueProvider, mark.Converter) = (member.Original.ValueProvider, mark.Converter ?? member.Original.Converter);
        }

        return contract;

        JsonProperty? Find(string name) => members.Properties.GetProperty(name, StringComparison.Ordinal);
    }
}
