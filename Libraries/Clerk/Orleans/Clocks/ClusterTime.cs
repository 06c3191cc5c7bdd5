using Microsoft.Extensions.DependencyInjection;

namespace Quorleans;

/// <summary>Finds and reads the host's <see cref="ClusterClock"/>. Any other clock, such as a test's, is taken to be right.</summary>
internal static class ClusterTime
{
    /// <summary>The host's <see cref="ClusterClock"/>; the system's clock if the host cannot ask the nodes.</summary>
    public static TimeProvider GetClusterClock(this IServiceProvider services) =>
        services.GetService<ClusterClock>() ?? TimeProvider.System;

    /// <summary>Like <see cref="GetClusterClock"/>, but a clock that the application has registered takes precedence.</summary>
    public static TimeProvider GetCalendar(this IServiceProvider services) =>
        services.GetService<TimeProvider>() is { } own && own != TimeProvider.System ? own : services.GetClusterClock();

    /// <summary>The clock that an application has set for all areas of Orleans, as tests do; null for the system's.</summary>
    /// <remarks>Orleans resolves each area without a registration by <see cref="KeyedService.AnyKey"/>.</remarks>
    public static TimeProvider? FindReplacedClock(this IServiceProvider services) =>
        services.GetKeyedService<TimeProvider>("Quorleans.Unregistered") is { } own && own != TimeProvider.System ? own : null;

    /// <summary>The time by which data may be deleted; null while no majority agrees on one.</summary>
    public static DateTimeOffset? GetAgreedNow(this TimeProvider time) =>
        time is not ClusterClock cluster ? time.GetUtcNow() : cluster.Read() is { IsAgreed: true, Now: var now } ? now : null;

    /// <summary>The time to store with data that is deleted by its age. In doubt it is too late, and never too early.</summary>
    public static DateTimeOffset GetLatestNow(this TimeProvider time) =>
        time is ClusterClock cluster ? cluster.Read().Latest : time.GetUtcNow();

    /// <summary>Moves a time, at most to an end of the calendar.</summary>
    public static DateTime AddClamped(this DateTime time, TimeSpan step) =>
        new(Math.Clamp(time.Ticks + step.Ticks, 0, DateTime.MaxValue.Ticks), time.Kind);
}
