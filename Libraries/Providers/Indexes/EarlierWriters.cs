using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Quorleans.KeyValue;

namespace Quorleans.Providers.Indexes;

/// <summary>The reason why an index must not be created.</summary>
/// <param name="Reason">A sentence for people.</param>
/// <param name="IsWriter">Whether a silo can write states without their entries, so that an existing index must be removed.</param>
internal sealed record IndexObstacle(string Reason, bool IsWriter)
{
    /// <summary>Whether it lasts until an upgrade. Otherwise it ends when a silo has started or stopped.</summary>
    public bool NeedsUpgrade { get; init; } = IsWriter;
}

/// <summary>The cluster version of the store whose node is in this silo.</summary>
/// <param name="Read">Returns it, or null without a node.</param>
internal sealed record OwnClusterVersion(Func<int?> Read);

/// <summary>Finds silos with a version of Quorleans that has no indexes. They neither compare guards nor read indexed records.</summary>
/// <param name="services">The silo's services.</param>
/// <param name="usesOwnStore">Whether the provider uses the store of this silo's node.</param>
internal sealed class EarlierWriters(IServiceProvider services, bool usesOwnStore)
{
    private const string Property = "quorleans-indexes", BeforeVersion08 = "1", Version08 = "2";
    private static readonly string[] OwnNamespaces = ["Orleans.", "Quorleans.Grains.", "Quorleans.Hosting.", "Quorleans.Providers."];
    private readonly IClusterManifestProvider? _manifests = services.GetService<IClusterManifestProvider>();
    private readonly IClusterMembershipService? _members = services.GetService<IClusterMembershipService>();
    private readonly OwnClusterVersion? _version = usesOwnStore ? services.GetService<OwnClusterVersion>() : null;

    // The last manifest without a silo of an earlier version.
    private ClusterManifest? _current;

    /// <summary>Finds a silo before version 0.9, which would leave the timed events of its queues waiting.</summary>
    public static SiloAddress? FindWithoutTimedEvents(ClusterManifest manifest)
    {
        foreach ((SiloAddress silo, GrainManifest hosted) in manifest.Silos)
        {
            if (hosted.Grains.Values.FirstOrDefault()?.Properties.GetValueOrDefault(Property) is BeforeVersion08 or Version08) return silo;
        }

        return null;
    }

    /// <summary>Whether a silo of version 0.5 may read inboxes. The version of a separate store says nothing about its clients.</summary>
    public bool MayNeedMarks()
    {
        if (_manifests?.Current is not { } manifest) return true;
        if (ReferenceEquals(manifest, _current)) return false;

        // From this cluster version on, no silo with a node can go back. Those without a node show their version in the manifest.
        if (_version?.Read() is not >= ClusterFormats.OnePhase) return true;
        foreach (GrainManifest hosted in manifest.Silos.Values)
            if (hosted.Grains.Values.FirstOrDefault()?.Properties.GetValueOrDefault(Property) == BeforeVersion08) return true;
        _current = manifest;
        return false;
    }

    /// <summary>Finds an obstacle for the indexes of a grain type; null stands for all types.</summary>
    public IndexObstacle? Find(GrainType? type)
    {
        if (_manifests?.Current is not { } manifest) return null;
        foreach ((SiloAddress silo, GrainManifest hosted) in manifest.Silos)
        {
            if (!IsEarlier(hosted, type)) continue;
            return new($"The silo {silo} runs a version of Quorleans without indexes and expiry, or has no Quorleans grain storage. "
                + "Upgrade or stop it.", IsWriter: true);
        }

        foreach (ClusterMember member in _members?.CurrentSnapshot.Members.Values ?? [])
        {
            if (member.Status != SiloStatus.Dead && !manifest.Silos.ContainsKey(member.SiloAddress))
                return new($"The silo {member.SiloAddress} is starting or stopping, and its version is not known.", IsWriter: false);
        }

        // A node without replicas reports the first version.
        return _version?.Read() is > ClusterFormats.First and < ClusterFormats.Indexes and int version
            ? new($"The cluster is at version {version}, and indexes and expiry need {ClusterFormats.Indexes}. "
                + "It rises a minute after all nodes are upgraded.", IsWriter: false) { NeedsUpgrade = true }
            : null;
    }

    private static bool IsEarlier(GrainManifest hosted, GrainType? type)
    {
        if (type is not { } one) return hosted.Grains.Values.Any(static grain => Lacks(grain) && IsApplications(grain));
        if (GenericGrainType.TryParse(one, out GenericGrainType generic)) one = generic.GetUnconstructedGrainType().GrainType;
        return hosted.Grains.TryGetValue(one, out GrainProperties? found) && Lacks(found);
    }

    private static bool Lacks(GrainProperties grain) => !grain.Properties.ContainsKey(Property);

    // A silo that only hosts a node has no storage provider.
    private static bool IsApplications(GrainProperties grain) =>
        grain.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.FullTypeName) is not { } name
        || !OwnNamespaces.Any(own => name.StartsWith(own, StringComparison.Ordinal));

    /// <summary>Announces in the silo's manifest that its writes keep indexes right.</summary>
    internal sealed class Announcement : IGrainPropertiesProvider
    {
        /// <inheritdoc/>
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties) => properties[Property] = "3";
    }
}
