using System.Text;
using Quorleans.Providers.States;

namespace Quorleans.Hosting.Browsing;

/// <summary>A grain type in a scope, and the addresses of its views.</summary>
internal sealed record Place(StateScope Scope, GrainType Type)
{
    // Servers refuse URLs of more than 8 KiB.
    private const int MostKeyBytes = 4 << 10;

    public GrainNames Names { get; init; } = GrainNames.None;

    public string Name => Show.Name(Type.AsSpan());

    /// <summary>The links to all types, and to this one.</summary>
    public Html Trail => $"{Show.Link(new Address("grains"), "Grains")} › {Show.Link(To("type"), Name)}";

    /// <exception cref="ArgumentException">The address names no type.</exception>
    public static async Task<Place> OfAsync(Visit visit)
    {
        if (visit.Bytes("type") is not [_, ..] type) throw new ArgumentException("The address names no grain type.");
        StateScope scope = new(visit.Name("service") ?? "", visit.Name("prefix") ?? "");
        return new(scope, new GrainType(type)) { Names = await visit.ReadNamesAsync(scope.ServiceId) };
    }

    public Address To(string view) => new Address(view).WithName("service", Scope.ServiceId)
        .WithName("prefix", Scope.KeyPrefix.Length == 0 ? null : Scope.KeyPrefix).With("type", Type.AsSpan());

    /// <summary>The address of a grain's view. A very long key is replaced by the hash that stands for it in the store.</summary>
    public Address To(string view, GrainId grain) => grain.Key.AsSpan().Length <= MostKeyBytes
        ? To(view).With("key", grain.Key.AsSpan())
        : To(view).With("hash", Scope.StateOf(grain, "").Record.AsSpan(Scope.Below(StateScope.StatesRoot).Length));

    public Html LinkTo(GrainId grain) =>
        Show.Link(To("grain", grain), grain.Key.AsSpan().IsEmpty ? "(empty key)" : Names.ShortKeyOf(grain));

    /// <summary>A link to a grain of any type in this scope, with its whole name.</summary>
    public Html LinkToOther(GrainId grain) => Show.Link((this with { Type = grain.Type }).To("grain", grain), NameOf(grain));

    public string NameOf(GrainId grain) => Names.Of(grain);

    public ValueShape ShapeOf(string state) => Names.ShapeOf(Scope, Type, state);

    /// <summary>Finds the grain of an address.</summary>
    /// <exception cref="ArgumentException">Its hash belongs to no stored grain.</exception>
    public async Task<GrainId> FindGrainAsync(Visit visit)
    {
        if (visit.Text("hash") is not { } hash) return new GrainId(Type, new IdSpan(visit.Bytes("key")));
        byte[] start = [.. Scope.Below(StateScope.StatesRoot), .. Encoding.UTF8.GetBytes(hash)];
        return await visit.Catalog.ListAsync(Scope, Type, start, 1, visit.Stop).FirstOrDefaultAsync(visit.Stop) is { } found
            && found.Key.Record.AsSpan().StartsWith(start)
                ? found.Grain
                : throw new ArgumentException("No stored grain has this hash.");
    }
}
