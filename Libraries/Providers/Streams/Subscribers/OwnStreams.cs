using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.Streams.Subscribers;

/// <summary>Finds the stream whose implicit subscriber is a given grain.</summary>
/// <remarks>
/// Orleans derives a subscriber's key from its stream's. It cannot derive a compound key or the arguments of a generic class, and a mapper
/// of the application cannot be reversed. A derived key would also reach the other classes of its namespace.
/// The key of such a stream is therefore the whole id: <c>@grain/TYPE</c>, a line feed, the key.
/// </remarks>
internal static class OwnStreams
{
    private const byte Separator = (byte)'\n', ImplicitBit = 0x80;
    private static readonly ConcurrentDictionary<Type, ImplicitStreamSubscriptionAttribute[]> Subscriptions = [];

    private static ReadOnlySpan<byte> Prefix => "@grain/"u8;

    /// <exception cref="InvalidOperationException">The class does not subscribe to the namespace.</exception>
    public static StreamId Of(GrainId grain, Type grainClass, string name, IEnumerable<Type> classes)
    {
        ImplicitStreamSubscriptionAttribute subscription = Find(grainClass, name)
            ?? throw new InvalidOperationException(
                $"{grainClass.Name} would not get the events of its own stream. Add [ImplicitStreamSubscription(\"{name}\")] to it.");
        byte[] space = Encoding.UTF8.GetBytes(name);
        bool isShared = classes.Any(other => other != grainClass && Find(other, name) is not null);
        bool isDerived = !isShared && string.IsNullOrWhiteSpace(subscription.StreamIdMapper) && !grainClass.IsGenericType;
        return GrainShape.KeysOf(grainClass) switch
        {
            KeyKinds.Text or KeyKinds.Guid when isDerived && !grain.Key.AsSpan().StartsWith(Prefix) =>
                StreamId.Create(space, grain.Key.AsSpan()),
            KeyKinds.Integer when isDerived => StreamId.Create(name, grain.GetIntegerKey().ToString(CultureInfo.InvariantCulture)),
            _ => StreamId.Create(space, [.. Prefix, .. grain.Type.AsSpan(), Separator, .. grain.Key.AsSpan()]),
        };
    }

    /// <summary>The grain that a stream's key names with its whole id; null for any other stream.</summary>
    public static GrainId? AddresseeOf(StreamId stream)
    {
        ReadOnlySpan<byte> key = stream.Key.Span;
        if (!key.StartsWith(Prefix) || key.IndexOf(Separator) is not (> 0 and int end)) return null;
        return GrainId.Create(new GrainType(key[Prefix.Length..end].ToArray()), new IdSpan(key[(end + 1)..].ToArray()));
    }

    /// <summary>The id of the addressee's subscription, with the bit by which Orleans knows an implicit one.</summary>
    public static GuidId SubscriptionOf(QualifiedStreamId stream)
    {
        byte[] id = SHA256.HashData([.. Encoding.UTF8.GetBytes(stream.ProviderName), .. stream.StreamId.FullKey.Span])[..16];
        id[^1] |= ImplicitBit;
        return GuidId.GetGuidId(new Guid(id));
    }

    private static ImplicitStreamSubscriptionAttribute? Find(Type grainClass, string name) => Array.Find(
        Subscriptions.GetOrAdd(grainClass, static type => [.. type.GetCustomAttributes<ImplicitStreamSubscriptionAttribute>()]),
        one => one.Predicate.IsMatch(name));
}
