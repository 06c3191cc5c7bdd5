using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Quorleans.Analyzers;

/// <summary>The questions about code that several rules ask.</summary>
internal static class Operations
{
    public const string Providers = "Quorleans.Providers";

    public static bool Is(this ITypeSymbol? type, string space, string name) => type?.Name == name && type.IsIn(space);

    public static bool IsIn(this ITypeSymbol? type, string space) => type?.ContainingNamespace?.ToDisplayString() == space;

    public static bool IsSame(this ISymbol? one, ISymbol? other) => one is not null && SymbolEqualityComparer.Default.Equals(one, other);

    public static bool IsMutableCollection(this ITypeSymbol? type) => type.IsIn("System.Collections.Generic")
        || type.IsIn("System.Collections.Concurrent") || type.IsIn("System.Collections.ObjectModel");

    public static bool IsUpdate(this IInvocationOperation call) => call.TargetMethod.Name is "UpdateAsync" or "ReplaceAsync" or "ClearAsync"
        && call.TargetMethod.ContainingType is { Name: "IStateUpdater" or "StateUpdaterExtensions" } type && type.IsIn(Providers);

    public static bool Removes(this IInvocationOperation call) => call.TargetMethod.Name
        is "Clear" or "Remove" or "RemoveAt" or "RemoveAll" or "RemoveRange" or "RemoveWhere" or "RemoveFirst" or "RemoveLast"
        or "TryRemove" or "Dequeue" or "TryDequeue" or "Pop" or "TryPop" or "ExceptWith" or "IntersectWith"
        && call.TargetMethod.ContainingType.IsMutableCollection();

    public static bool Adds(this IInvocationOperation call) => call.TargetMethod.Name
        is "Add" or "AddRange" or "AddFirst" or "AddLast" or "AddOrUpdate" or "TryAdd" or "Insert" or "InsertRange" or "Enqueue" or "Push"
        or "UnionWith" && call.TargetMethod.ContainingType.IsMutableCollection();

    /// <summary>The expression before the dot, also of an extension method.</summary>
    public static IOperation? Receiver(this IInvocationOperation call) => (call.TargetMethod.IsExtensionMethod
        ? call.Arguments.FirstOrDefault(static argument => argument.Parameter?.Ordinal == 0)?.Value
        : call.Instance).Unconverted();

    /// <summary>The lambda or method that a call gets.</summary>
    public static IOperation? Callback(this IInvocationOperation call) =>
        call.Arguments.Select(static argument => argument.Value).OfType<IDelegateCreationOperation>().FirstOrDefault()?.Target;

    public static IOperation? Unconverted(this IOperation? value) =>
        value is IConversionOperation { OperatorMethod: null } conversion ? conversion.Operand.Unconverted() : value;

    /// <summary>The variable, field or property that an expression names.</summary>
    public static ISymbol? Variable(this IOperation? value) => value switch
    {
        ILocalReferenceOperation local => local.Local,
        IParameterReferenceOperation parameter => parameter.Parameter,
        IFieldReferenceOperation field => field.Field,
        IPropertyReferenceOperation { Arguments.IsEmpty: true } property => property.Property,
        _ => null,
    };

    public static bool IsAssigned(this IOperation value) => value.Parent switch
    {
        IAssignmentOperation assignment => assignment.Target == value,
        IIncrementOrDecrementOperation or IArgumentOperation { Parameter.RefKind: RefKind.Out } => true,
        ITupleOperation tuple => tuple.IsAssigned(),
        _ => false,
    };

    public static bool MayBeAssigned(this IOperation value) =>
        value.IsAssigned() || value.Parent is IArgumentOperation { Parameter.RefKind: RefKind.Ref };

    public static IEnumerable<IOperation> UsesOf(this IOperation scope, ISymbol? variable) =>
        scope.DescendantsAndSelf().Where(one => one.Variable().IsSame(variable));

    public static IEnumerable<IOperation> Ancestors(this IOperation operation)
    {
        for (IOperation? parent = operation.Parent; parent is not null; parent = parent.Parent) yield return parent;
    }

    /// <summary>An operation and its parts, without the bodies of functions, which run at another time.</summary>
    public static IEnumerable<IOperation> Executed(this IOperation operation)
    {
        for (Stack<IOperation> open = new([operation]); open.Count > 0;)
        {
            IOperation next = open.Pop();
            if (next is IAnonymousFunctionOperation or ILocalFunctionOperation) continue;
            yield return next;
            foreach (IOperation child in next.ChildOperations) open.Push(child);
        }
    }

    public static bool IsAwait(this IOperation operation) => operation is IAwaitOperation or IForEachLoopOperation { IsAsynchronous: true }
        or IUsingOperation { IsAsynchronous: true } or IUsingDeclarationOperation { IsAsynchronous: true };

    public static bool Jumps(this IOperation statement) =>
        statement.Executed().Any(static one => one is IBranchOperation or IReturnOperation);

    /// <summary>The call that gets a lambda as its argument.</summary>
    public static IInvocationOperation? Consumer(this IOperation lambda) =>
        lambda is IAnonymousFunctionOperation { Parent.Parent: IArgumentOperation { Parent: IInvocationOperation call } } ? call : null;
}
