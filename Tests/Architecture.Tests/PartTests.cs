using Mono.Cecil;
using Mono.Cecil.Cil;
using Xunit;

namespace Quorleans.Architecture.Tests;

/// <summary>The parts of a replica, a shard and the outbox can be understood without their owner, and each without its users.</summary>
public sealed class PartTests
{
    [Fact]
    public void PartsOfAReplica_KnowNeitherItNorTheLoop_AndFormNoCycle()
    {
        using ModuleDefinition module = Read("Quorleans.Raft.Node");
        TypeDefinition[] parts = PartsOf(module.GetType("Quorleans.Raft.Node.Replica"));
        Assert.Contains(parts, static part => part.Name == "Snapshotter");
        Assert.Empty(FindViolations(parts, "Replica", "NodeLoop", "ReplicaIo"));
    }

    // A delegate, or an interface of the replica, would hide a call from a part to its owner.
    [Fact]
    public void PartsOfAReplica_GetNoCallbacks()
    {
        using ModuleDefinition module = Read("Quorleans.Raft.Node");
        TypeDefinition replica = module.GetType("Quorleans.Raft.Node.Replica");
        Assert.Empty(replica.Interfaces);
        Assert.DoesNotContain(Code(replica.Methods.Single(IsConstructor)), static step => step.OpCode == OpCodes.Ldftn);
    }

    [Fact]
    public void PartsOfAShard_DoNotKnowIt_AndFormNoCycle()
    {
        using ModuleDefinition module = Read("Quorleans.KeyValue.Store");
        TypeDefinition[] parts = [.. UsedBy(module.GetType("Quorleans.KeyValue.Store.Shard"))];
        Assert.Contains(parts.SelectMany(UsedBy), static part => part.Name == "CommitParticipant");
        Assert.Empty(FindViolations(parts, "Shard", "StoreState"));
    }

    [Fact]
    public void TheCheck_FindsACycle_AndAUseOfTheOwner()
    {
        using ModuleDefinition module = Read("Quorleans.Raft.Node");
        TypeDefinition[] adapter = [module.GetType("Quorleans.Raft.Node.ReplicaIo")];
        Assert.Contains("ReplicaIo -> Replica", FindViolations(adapter, "Replica"));
        Assert.Contains(FindViolations(adapter), static path => path.EndsWith("Replica -> ReplicaIo", StringComparison.Ordinal));
    }

    // IAtomicState and the shared Mailbox must work without it. The lists are exact, so a check that finds nothing fails, too.
    [Fact]
    public void OutboxOfPersistentStates_IsReachedOnlyThroughItsFactory()
    {
        using ModuleDefinition module = Read("Quorleans.Providers");
        Assert.Equal(["OutboxStateFactory", "QuorleansOutboxExtensions"], OutsideUsersOf(IsInside));
        Assert.Equal(
            ["QuorleansOutboxExtensions", "QuorleansStreamExtensions", "StreamCallFilter"],
            OutsideUsersOf(static type => type.Name == "OutboxStateFactory"));
        Assert.Empty(OutsideUsersOf(static type => type.Name == "QuorleansOutboxExtensions"));

        static bool IsInside(TypeDefinition type) => type.Namespace == "Quorleans.Providers.Outbox.Persistent";

        string[] OutsideUsersOf(Func<TypeDefinition, bool> isTarget) =>
        [
            .. module.Types.Where(type => !IsInside(type) && UsedBy(type).Any(isTarget))
                .Select(static type => type.Name).Order(StringComparer.Ordinal),
        ];
    }

    // The public constructor takes the kind as a string. An alarm that is made with it could be missing from the gauge and the manual.
    [Fact]
    public void Alarms_AreMadeOnlyFromRowsOfTheirTable()
    {
        using ModuleDefinition hosting = Read("Quorleans.Hosting"), cli = Read("Quorleans.Client");
        IEnumerable<string> callers =
            from type in hosting.GetTypes().Concat(cli.GetTypes())
            from method in type.Methods
            where Code(method).Any(static step => step.Operand is MethodReference
            {
                Name: ".ctor", DeclaringType.Name: "ClusterAlarm", Parameters: [{ ParameterType.Name: "String" }, ..],
            })
            select $"{type.FullName}.{method.Name}";
        Assert.Equal(["Quorleans.Hosting.ClusterAlarm..ctor"], callers);
    }

    private static ModuleDefinition Read(string name) => ModuleDefinition.ReadModule(Path.Combine(AppContext.BaseDirectory, name + ".dll"));

    private static bool IsConstructor(MethodDefinition method) => method is { IsConstructor: true, IsStatic: false };

    private static Instruction[] Code(MethodDefinition method) => method.HasBody ? [.. method.Body.Instructions] : [];

    /// <summary>The objects that the constructor creates, except for the adapter to the loop.</summary>
    private static TypeDefinition[] PartsOf(TypeDefinition replica) =>
    [
        .. Code(replica.Methods.Single(IsConstructor)).Where(static step => step.OpCode == OpCodes.Newobj)
            .Select(static step => ((MethodReference)step.Operand).DeclaringType).OfType<TypeDefinition>()
            .Where(static type => type.Name != "ReplicaIo"),
    ];

    /// <summary>The chains of references that reach a forbidden type, or return to one of their own types.</summary>
    private static List<string> FindViolations(TypeDefinition[] parts, params string[] forbidden)
    {
        List<string> violations = [], path = [];
        HashSet<TypeDefinition> seen = [];
        foreach (TypeDefinition part in parts) Visit(part);
        return violations;

        void Visit(TypeDefinition type)
        {
            bool isWrong = forbidden.Contains(type.Name) || path.Contains(type.Name);
            path.Add(type.Name);
            if (isWrong) violations.Add(string.Join(" -> ", path));
            else if (!type.IsPublic && !IsEvent(type) && seen.Add(type))
                foreach (TypeDefinition used in UsedBy(type)) Visit(used);
            path.RemoveAt(path.Count - 1);
        }
    }

    /// <summary>Requests are events that the loop delivers to a replica. Parts may keep and answer them.</summary>
    private static bool IsEvent(TypeDefinition type) =>
        type.Name == "NodeEvent" || (type.BaseType is TypeDefinition basis && IsEvent(basis));

    /// <summary>The other types of its assembly that a type's members and code name. Nested types count as their outer type.</summary>
    private static IEnumerable<TypeDefinition> UsedBy(TypeDefinition type) =>
        NamedBy(type).SelectMany(Unwrap).Select(Outermost).Where(used => used != type).Distinct();

    private static IEnumerable<TypeReference?> NamedBy(TypeDefinition type) =>
    [
        type.BaseType,
        .. type.Interfaces.Select(static one => one.InterfaceType),
        .. type.Fields.Select(static field => field.FieldType),
        .. type.Methods.SelectMany(NamedBy),
        .. type.Methods.SelectMany(Code).SelectMany(static step => NamedBy(step.Operand)),
        .. type.NestedTypes.SelectMany(NamedBy),
    ];

    private static IEnumerable<TypeReference?> NamedBy(object? operand) => operand switch
    {
        TypeReference type => [type],
        FieldReference field => [field.DeclaringType, field.FieldType],
        MethodReference method =>
        [
            method.DeclaringType, method.ReturnType, .. method.Parameters.Select(static parameter => parameter.ParameterType),
            .. (method as GenericInstanceMethod)?.GenericArguments ?? [],
        ],
        _ => [],
    };

    private static IEnumerable<TypeDefinition> Unwrap(TypeReference? type) => type switch
    {
        TypeDefinition own => [own],
        GenericInstanceType generic => generic.GenericArguments.Append(generic.ElementType).SelectMany(Unwrap),
        TypeSpecification wrapped => Unwrap(wrapped.ElementType),
        _ => [],
    };

    private static TypeDefinition Outermost(TypeDefinition type) => type.DeclaringType is { } outer ? Outermost(outer) : type;
}
