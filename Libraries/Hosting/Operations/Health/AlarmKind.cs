namespace Quorleans.Hosting;

/// <summary>A row of <see cref="AlarmKinds"/>.</summary>
/// <param name="Name">The value of <see cref="ClusterAlarm.Kind"/>. Users' scripts and alerts compare it, so it never changes.</param>
/// <param name="Source">The check that reports it, which also decides where users see it.</param>
/// <param name="Scope">Its place among the causes and effects of the verdict.</param>
internal sealed record AlarmKind(string Name, AlarmSource Source, AlarmScope Scope);

/// <summary>The check that reports a kind of alarm.</summary>
internal enum AlarmSource
{
    /// <summary>
    /// <see cref="ClusterAlarm.Find"/> reports it. <c>doctor</c>, <c>status</c>, the status page, the events and the gauge all show it.
    /// </summary>
    Assessment,

    /// <summary>Only the status page shows it, so it cannot hold up a deployment that waits for <c>doctor</c>.</summary>
    StatusPage,

    /// <summary>Only <c>doctor</c> reports it, and then exits with status 1.</summary>
    Doctor,

    /// <summary>Only <c>doctor</c> reports it, as a recommendation that does not change the exit status.</summary>
    Advice,
}

/// <summary>The part of the cluster that an alarm says is out of service. <see cref="AlarmFolding"/> puts effects under causes.</summary>
internal enum AlarmScope
{
    /// <summary>A node does not work. The alarms about its replicas and their groups are effects of this alarm.</summary>
    Node,

    /// <summary>Like <see cref="Node"/> while the alarm is serious, and otherwise like <see cref="Other"/>.</summary>
    NodeIfSerious,

    /// <summary>A replica does not work. This may be an effect of an alarm about its node.</summary>
    Replica,

    /// <summary>A group lacks votes. This may be an effect of an alarm about a voter or its node.</summary>
    Group,

    /// <summary>The alarm is never the effect of another kind. Alarms of this kind with the same remedy form one cause.</summary>
    Other,
}
