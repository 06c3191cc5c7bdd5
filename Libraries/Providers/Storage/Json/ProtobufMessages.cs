using Newtonsoft.Json.Serialization;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Reads Protocol Buffers messages. Their setters also make a field present, or the choice of a <c>oneof</c>.</summary>
/// <remarks>The JSON has a value for every field <c>X</c>. Only <c>HasX</c> tells an absent field from one with its default.</remarks>
internal static class ProtobufMessages
{
    /// <summary>Whether a type is a message.</summary>
    public static bool IsMessage(Type type) => type.GetInterface("Google.Protobuf.IMessage") is not null;

    /// <summary>Lets a message's reading contract set only the fields that are present.</summary>
    public static void KeepPresence(JsonObjectContract contract, StateMember[] members)
    {
        foreach (StateMember field in members.Where(static member => member is { Role: MemberRole.Stored, IsHidden: false }))
        {
            JsonProperty property = contract.Properties[field.Original.PropertyName!];
            IValueProvider plain = property.ValueProvider!;
            property.ValueProvider = new MemberAccess(field, (target, value) =>
            {
                if (!Equals(value, field.Get(target))) plain.SetValue(target, value);
            });
            if (Array.Find(members, member => member.Info.Name == "Has" + field.Info.Name && member.Role == MemberRole.Derived)
                is not { } has) continue;
            JsonProperty presence = contract.Properties[has.Original.PropertyName!];
            (presence.Ignored, presence.Writable) = (false, true);
            presence.ValueProvider = new MemberAccess(has, (target, value) =>
            {
                if (value is true) field.Setter!.SetValue(target, field.Get(target));
            });
        }
    }
}
