using System.Text.Json.Serialization.Metadata;
using Quorleans.GrainInterfaces;

namespace Quorleans.Hosting;

/// <summary>Keeps keys, and errors that may quote them, out of the JSON of an application's status page.</summary>
/// <remarks>It works on types, so it also covers each place where an alarm or a replica is nested.</remarks>
internal static class UserDataFilter
{
    private const string Withheld = "The text may contain stored data. See `quorleans doctor`.";

    private static readonly HashSet<(Type Type, string? Member)> Members =
    [
        (typeof(ClusterAlarm), nameof(ClusterAlarm.UserData)),
        (typeof(ReplicaOverview), nameof(ReplicaOverview.LostKeys)),
        (typeof(ReplicaOverview), nameof(ReplicaOverview.Detail)),
        (typeof(ReplicaStatus), nameof(ReplicaStatus.Detail)),
    ];

    /// <summary>Replaces each such text of a type by a fixed sentence.</summary>
    public static void Withhold(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            string? member = (property.AttributeProvider as System.Reflection.MemberInfo)?.Name;
            if (Members.Contains((type.Type, member)) && property.Get is { } get)
                property.Get = owner => get(owner) is null ? null : Withheld;
        }
    }
}
