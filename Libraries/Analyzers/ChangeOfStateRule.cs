using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Quorleans.Analyzers;

/// <summary>QRL001: follows the object from <c>State</c> through members, items and local variables, up to a change.</summary>
internal sealed class ChangeOfStateRule(OperationAnalysisContext context)
{
    private readonly HashSet<IOperation> _seen = [];

    public static void Analyze(OperationAnalysisContext context)
    {
        IOperation state = context.Operation;
        if (!IsState(state)) return;

        // Code outside a grain may be a test that prepares the State of a mock.
        if (context.ContainingSymbol.ContainingType?.AllInterfaces.Any(static one => one.Is("Orleans.Runtime", "IAddressable")) == true
            || state.Ancestors().Any(static one => one.Consumer()?.IsUpdate() == true))
        {
            new ChangeOfStateRule(context).Follow(state);
        }
    }

    public static bool IsState(IOperation? value) => value is IPropertyReferenceOperation { Property: { Name: "State" } property }
        && property.ContainingType.Is(Operations.Providers, "IAtomicState");

    // A property with a body may return a copy, and a member that is not stored may be a cache.
    private static bool IsStored(ISymbol member) => member.DeclaredAccessibility == Accessibility.Public
        && !member.GetAttributes().Any(static one =>
            one.AttributeClass?.Name is "JsonIgnoreAttribute" or "IgnoreDataMemberAttribute" or "NonSerializedAttribute")
        && (member is IFieldSymbol || (member is IPropertySymbol property && HoldsItsValue(property)));

    private static bool HoldsItsValue(IPropertySymbol property) => property.ContainingType.IsMutableCollection()
        ? property.IsIndexer || property.Name is "Value" or "Values"
        : property.ContainingType.GetMembers().OfType<IFieldSymbol>().Any(field => field.AssociatedSymbol.IsSame(property))
            || property.GetMethod?.GetAttributes().Any(static one => one.AttributeClass?.Name == "CompilerGeneratedAttribute") == true;

    private static bool SelectsItems(IMethodSymbol method) => method.Name
        is "First" or "FirstOrDefault" or "Single" or "SingleOrDefault" or "Last" or "LastOrDefault" or "Find" or "Peek" or "Where"
        && (method.ContainingType.IsMutableCollection() || method.ContainingType.Is("System.Linq", "Enumerable"));

    // The variable in which a collection's method delivers an item.
    private static ISymbol? ItemOf(IInvocationOperation call) => call.TargetMethod.Name switch
    {
        _ when !call.TargetMethod.ContainingType.IsMutableCollection() => null,
        "ForEach" => (call.Callback() as IAnonymousFunctionOperation)?.Symbol.Parameters.FirstOrDefault(),
        "TryGetValue" => (call.Arguments.LastOrDefault()?.Value as IDeclarationExpressionOperation)?.Expression.Variable(),
        _ => null,
    };

    public static IAnonymousFunctionOperation? FunctionAround(IOperation use) =>
        use.Ancestors().OfType<IAnonymousFunctionOperation>().FirstOrDefault(static one => one.Consumer()?.IsUpdate() == true);

    // The function's copy has objects of its own, so its lists never find one from State, unless the class defines its equality.
    private static bool SearchesCopyByReference(IInvocationOperation call, IOperation item)
    {
        if (call.TargetMethod.Name is not ("Remove" or "Contains" or "IndexOf")
            || !call.TargetMethod.ContainingType.Is("System.Collections.Generic", "List")
            || item.Type is not { TypeKind: TypeKind.Class, IsAbstract: false, BaseType.SpecialType: SpecialType.System_Object } type
            || type.GetMembers().Any(static member => member.Name.EndsWith("Equals", StringComparison.Ordinal))
            || type.AllInterfaces.Any(static one => one.Name == "IEquatable"))
        {
            return false;
        }

        IOperation? root = call.Instance;
        while (root is IMemberReferenceOperation member) root = member.Instance;
        return root.Variable().IsSame(FunctionAround(call)?.Symbol.Parameters.FirstOrDefault());
    }

    // A method that returns the changed object from ReplaceAsync does store it.
    private void Report(IOperation change, IOperation part)
    {
        if (FunctionAround(change) is null && new LaterUpdates(change, context.ContainingSymbol).MayStore()) return;
        IOperation[] body = [.. change.Ancestors().Last().Descendants()];
        IVariableDeclaratorOperation[] aliases =
            [.. body.OfType<IVariableDeclaratorOperation>().Where(static variable => IsState(variable.Initializer?.Value))];
        bool isStored = body.Where(static one => one.Consumer()?.TargetMethod.Name == "ReplaceAsync")
            .SelectMany(static function => function.Descendants().OfType<IReturnOperation>())
            .Any(end => IsState(end.ReturnedValue) || aliases.Any(alias => alias.Symbol.IsSame(end.ReturnedValue.Variable())));
        if (!isStored) context.ReportDiagnostic(Rules.ChangeOfState.At(change, part.Syntax));
    }

    /// <param name="part">An expression whose value belongs to the state.</param>
    private void Follow(IOperation part)
    {
        if (!_seen.Add(part)) return;
        IOperation? use = part.Parent is IArgumentOperation argument ? argument.Parent : part.Parent;
        switch (use)
        {
            case IMemberReferenceOperation member when member.Instance == part && IsStored(member.Member):
            case IArrayElementReferenceOperation element when element.ArrayReference == part:
                // A struct in a variable is a copy.
                if (!use.IsAssigned()) Follow(use);
                else if (part.Type?.IsReferenceType == true) Report(use, use);
                break;
            case IInvocationOperation call when call.Receiver() == part.Unconverted():
                if (call.Adds() || call.Removes()) Report(call, part);
                else if (SelectsItems(call.TargetMethod)) Follow(call);
                else if (ItemOf(call) is { } found) Follow(found, part);
                break;
            case IInvocationOperation call when SearchesCopyByReference(call, part):
                context.ReportDiagnostic(Rules.ItemOfState.At(call, part.Syntax));
                break;
            case IConversionOperation { OperatorMethod: null }:
            case IConditionalOperation { Parent: IMemberReferenceOperation } choice when choice.Condition != part:
                Follow(use);
                break;
            case IConditionalAccessOperation access when access.Operation == part:
                if (access.WhenNotNull.Descendants().OfType<IConditionalAccessInstanceOperation>().FirstOrDefault() is { } same)
                    Follow(same);
                break;
            case IVariableInitializerOperation { Parent: IVariableDeclaratorOperation variable }:
                Follow(variable.Symbol, part);
                break;
            case IForEachLoopOperation { LoopControlVariable: IVariableDeclaratorOperation item } loop when loop.Collection == part:
                ITypeSymbol? type = part.Unconverted()!.Type;
                if (type is IArrayTypeSymbol || type.IsMutableCollection()) Follow(item.Symbol, part);
                break;
        }
    }

    // After an await, a commit may have replaced the object. The old one then belongs to the method, which may change it.
    // But an update that never touches its own copy certainly means to store that change.
    private void Follow(ISymbol variable, IOperation value)
    {
        IOperation body = value.Ancestors().Last();
        IOperation[] uses = [.. body.UsesOf(variable)];
        if (uses.Any(Operations.MayBeAssigned)) return;
        int end = body.Descendants().OfType<IAwaitOperation>().Select(static wait => wait.Syntax.Span.End)
            .Where(position => position > value.Syntax.SpanStart).DefaultIfEmpty(int.MaxValue).Min();
        foreach (IOperation use in uses.Where(use => use.Syntax.SpanStart < end || IgnoresItsCopy(FunctionAround(use)))) Follow(use);

        static bool IgnoresItsCopy(IAnonymousFunctionOperation? function) => function?.Consumer()?.TargetMethod.Name == "UpdateAsync"
            && !function.Symbol.Parameters.Any(parameter => function.UsesOf(parameter).Any());
    }
}
