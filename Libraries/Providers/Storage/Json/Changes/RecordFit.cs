using System.Text;
using System.Text.Json;

namespace Quorleans.Providers.Storage.Json.Changes;

/// <summary>Tells in one pass, without a copy, that a record needs no <see cref="RecordAdapter"/>. In doubt it says no.</summary>
internal ref struct RecordFit(StateContracts contracts, ReadTypes types, ReadOnlySpan<byte> record)
{
    private Utf8JsonReader _json = new(record, new JsonReaderOptions { MaxDepth = StateJsonSerializer.MaxDepth });

    public bool Fits(ReadPlan plan)
    {
        try
        {
            return _json.Read() && ValueFits(plan);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    private bool ValueFits(ReadPlan? plan) => plan is null or { Form: JsonForm.Unknown } ? _json.TrySkip() : _json.TokenType switch
    {
        JsonTokenType.StartObject => ObjectFits(plan),
        JsonTokenType.StartArray => plan.IsOpen && _json.TrySkip(),
        JsonTokenType.Null => !plan.RefusesNull,
        _ when plan.Form != JsonForm.Scalar => true,
        JsonTokenType.String => plan.IsText,
        JsonTokenType.Number => ExactNumbers.IsNumber(plan.Code) && ExactNumbers.Fits(_json.ValueSpan, plan.Code),
        _ => plan.Code == TypeCode.Boolean,
    };

    private bool ObjectFits(ReadPlan declared)
    {
        ReadPlan plan = declared;
        _json.Read();
        if (IsName("$ref"u8)) return SkipRest();
        if (IsName("$id"u8) && _json.TrySkip()) _json.Read();
        if (IsName("$type"u8) && _json.Read())
        {
            if (!_json.ValueSpan.SequenceEqual(plan.Utf8Name) || types.HasMoves)
            {
                if (types.TryParse(_json.GetString() ?? "") is not { } stored || !plan.Type.IsAssignableFrom(stored)) return false;
                plan = contracts.PlanOf(stored);
            }

            _json.Read();
        }

        return plan.Form switch
        {
            JsonForm.Members when !plan.IsOpen => MembersFit(plan),
            JsonForm.Items => IsName("$values"u8) && _json.Read() && ItemsFit(plan) && _json.Read() && SkipRest(),
            JsonForm.Entries => EntriesFit(plan),
            _ => SkipRest(),
        };
    }

    private bool MembersFit(ReadPlan plan)
    {
        if (plan.NeverFits) return false;
        (Slot[] slots, int next, int defaults, int stored, bool hasComputed) = (plan.Slots, 0, 0, 0, false);
        for (; _json.TokenType == JsonTokenType.PropertyName; _json.Read())
        {
            if (IsName("#aliases"u8) && _json.TrySkip()) continue;
            int tried = 0;
            while (tried < slots.Length && !IsName(slots[(next + tried) % slots.Length].Utf8Name)) tried++;
            if (tried == slots.Length) return false;
            Slot slot = slots[(next + tried) % slots.Length];
            next += tried + 1;
            stored += slot.Member?.Role == MemberRole.Stored ? 1 : 0;
            hasComputed |= slot.Member?.Role == MemberRole.Derived;
            foreach ((StateMember member, _) in plan.Defaults) defaults += member == slot.Member ? 1 : 0;
            _json.Read();
            if (_json.TokenType == JsonTokenType.Null ? slot.RefusesNull : !ValueFits(slot.Plan)) return false;
        }

        // A computed property may have the former name of a member that the record lacks.
        return defaults == plan.Defaults.Length && !(hasComputed && stored < plan.StoredCount);
    }

    private bool ItemsFit(ReadPlan plan)
    {
        if (_json.TokenType != JsonTokenType.StartArray) return false;
        while (_json.Read() && _json.TokenType != JsonTokenType.EndArray)
        {
            bool isRow = _json.TokenType == JsonTokenType.StartArray && plan.Type.IsVariableBoundArray;
            if (!(isRow ? ItemsFit(plan) : ValueFits(plan.Item))) return false;
        }

        return true;
    }

    private bool EntriesFit(ReadPlan plan)
    {
        for (; _json.TokenType == JsonTokenType.PropertyName; _json.Read())
        {
            bool hasMembers = plan.HasComplexKeys && plan.Key.Form != JsonForm.Unknown;
            if (hasMembers && !new RecordFit(contracts, types, Encoding.UTF8.GetBytes(_json.GetString()!)).Fits(plan.Key)) return false;
            if (!_json.Read() || !ValueFits(plan.Item)) return false;
        }

        return true;
    }

    private bool SkipRest()
    {
        while (_json.TokenType == JsonTokenType.PropertyName && _json.TrySkip()) _json.Read();
        return true;
    }

    private readonly bool IsName(ReadOnlySpan<byte> name) =>
        _json.TokenType == JsonTokenType.PropertyName && _json.ValueSpan.SequenceEqual(name);
}
