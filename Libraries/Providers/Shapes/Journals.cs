using System.Reflection;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Quorleans.Clerk;
using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Shapes;

/// <summary>Knows how Orleans' event sourcing stores a grain. It uses reflection, because that package is optional.</summary>
internal static class Journals
{
    private const string Namespace = OrleansPrivates.JournalNamespace;
    private const int HeadBytes = 100;

    // Orleans stores either all events or their result. Each form has a namespace with its provider and its record's class.
    private static readonly string[] Forms = ["LogStorage", "StateStorage"];

    /// <summary>Whether a type belongs to event sourcing, as the class of a journal's record does.</summary>
    public static bool Owns(Type type) => type.Namespace?.StartsWith(Namespace, StringComparison.Ordinal) == true;

    /// <summary>Whether a grain class passes its own name to Orleans, which then is known only at run time.</summary>
    public static bool ChoosesName(Type grain) => MemberReflection.Hierarchy(grain)
        .Any(static level => !GrainClasses.IsOfOrleans(level) && level.GetMember("InstallAdaptor", MemberReflection.Declared).Length > 0);

    /// <summary>The stored name of a class's journal; null if it has none in a provider, or <see cref="ChoosesName"/>.</summary>
    public static string? NameOf(Type grain)
    {
        if (BaseOf(grain) is null || ChoosesName(grain)) return null;
        bool storesItself = grain.GetInterfaces().Any(static one => one.Namespace == $"{Namespace}.CustomStorage");
        return storesItself ? null : StoredName(grain, grain.FullName!);
    }

    /// <summary>Applies <see cref="JournalNameAttribute"/> to the name that Orleans asks for. Generic arguments stay.</summary>
    public static string StoredName(Type grain, string requested)
    {
        if (grain.GetCustomAttribute<JournalNameAttribute>() is not { } kept) return requested;
        string own = grain.FullName!.Split('[')[0];
        return requested.Split('[')[0] == own ? kept.Name + requested[own.Length..] : requested;
    }

    /// <summary>The name of a class's log-consistency provider; null for the default one.</summary>
    public static string? ConsistencyOf(Type grain) => grain.GetCustomAttribute<LogConsistencyProviderAttribute>()?.ProviderName;

    /// <summary>The form of a record in JSON; null if it is no journal.</summary>
    public static string? FormOf(ReadOnlySpan<byte> content)
    {
        string head = Encoding.UTF8.GetString(content[..Math.Min(content.Length, HeadBytes)]);
        if (head.Split("\"$type\":\"") is not [_, var type, ..]) return null;
        return Array.Find(Forms, form => type.StartsWith($"{Namespace}.{form}.", StringComparison.Ordinal));
    }

    /// <summary>The form that a class reads; null if it has none of Orleans' registered log-consistency providers.</summary>
    public static string? FormOf(Type grain, IServiceProvider services)
    {
        if (BaseOf(grain)?.Assembly.GetType($"{Namespace}.ILogViewAdaptorFactory") is not { } factory) return null;
        object? provider = ConsistencyOf(grain) is { } name ? services.GetKeyedService(factory, name) : services.GetService(factory);
        return Array.Find(Forms, form => provider?.GetType().Namespace == $"{Namespace}.{form}");
    }

    private static Type? BaseOf(Type grain) =>
        MemberReflection.Hierarchy(grain).FirstOrDefault(static level => Owns(level) && GrainClasses.IsOfOrleans(level));
}
