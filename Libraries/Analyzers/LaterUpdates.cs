using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Quorleans.Analyzers;

/// <summary>Tells whether a change through <c>State</c> may still reach the store. In doubt it says yes.</summary>
/// <remarks>An example is <c>line.Count++</c>, followed by an update with <c>state.Lines[0] = line</c>.</remarks>
/// <param name="change">A change outside the functions of updates.</param>
/// <param name="method">The method that makes it.</param>
internal sealed class LaterUpdates(IOperation change, ISymbol method)
{
    private readonly IOperation[] _body = [.. change.Ancestors().Last().Descendants()];

    // The local variables that may have got something from State.
    private readonly HashSet<ISymbol> _carriers = new(SymbolEqualityComparer.Default);

    public bool MayStore()
    {
        FindCarriers();
        IOperation start = change.Ancestors().OfType<ILoopOperation>().LastOrDefault() ?? change;
        IOperation[] later = [.. _body.Where(one => one.Syntax.SpanStart > start.Syntax.SpanStart)];
        return later.OfType<IInvocationOperation>().Any(MayHideUpdate) || later.Where(IsFromState).Select(WholeValueOf).Any(IsPassedOn);
    }

    // Goes from line to line.Tags[0].
    private static IOperation WholeValueOf(IOperation part) => part.Parent switch
    {
        IMemberReferenceOperation or IArrayElementReferenceOperation or IConversionOperation or IConditionalOperation { Type: not null } =>
            WholeValueOf(part.Parent),
        _ => part,
    };

    private static bool IsPartOfExpression(IOperation operation) =>
        operation.Type is not null || operation is IArgumentOperation or IVariableInitializerOperation or IVariableDeclaratorOperation;

    private static IEnumerable<ISymbol> LocalsBeside(IOperation use)
    {
        IOperation whole = use.Ancestors().TakeWhile(IsPartOfExpression).LastOrDefault() ?? use;
        if (whole.Parent is IForEachLoopOperation loop) return loop.Locals;
        return whole.DescendantsAndSelf().Select(static one => one switch
        {
            IVariableDeclaratorOperation declared => declared.Symbol,
            IDeclarationPatternOperation pattern => pattern.DeclaredSymbol,
            IRecursivePatternOperation pattern => pattern.DeclaredSymbol,
            _ => (one as ILocalReferenceOperation)?.Local,
        }).OfType<ISymbol>();
    }

    private static bool IsOnlyChangedOrSought(IOperation value) => value.Parent switch
    {
        IInvocationOperation call => call.Adds() || call.TargetMethod.Name is "Remove" or "Clear",
        IArgumentOperation { Parent: IInvocationOperation call } => call.Removes(),
        _ => value.IsAssigned(),
    };

    private static bool IsOfFramework(IMethodSymbol target) =>
        target.ContainingNamespace.ToDisplayString().Split('.')[0] is "System" or "Microsoft";

    private void FindCarriers()
    {
        for (int known = -1; known < _carriers.Count;)
        {
            known = _carriers.Count;
            _carriers.UnionWith([.. _body.Where(IsFromState).SelectMany(LocalsBeside)]);
        }
    }

    private bool IsFromState(IOperation value) =>
        ChangeOfStateRule.IsState(value) || (value is ILocalReferenceOperation local && _carriers.Contains(local.Local));

    // The rule sees neither into the grain's other methods, such as SaveAsync(), nor into a function that is no lambda.
    private bool MayHideUpdate(IInvocationOperation call)
    {
        if (call.IsUpdate()) return call.TargetMethod.Name != "ClearAsync" && call.Callback() is not IAnonymousFunctionOperation;
        bool isOwn = call.Instance is IInstanceReferenceOperation || call.TargetMethod.ContainingType.IsSame(method.ContainingType);
        return isOwn && call.Type.IsIn("System.Threading.Tasks");
    }

    private bool IsPassedOn(IOperation value)
    {
        if (ChangeOfStateRule.FunctionAround(value) is not null) return !IsOnlyChangedOrSought(value);
        if (value.Unconverted()!.Type is not { IsReferenceType: true, SpecialType: not SpecialType.System_String }) return false;
        return value.Parent switch
        {
            IArgumentOperation { Parent: IInvocationOperation call } => call.Adds() || !IsOfFramework(call.TargetMethod),
            IAssignmentOperation { Target: IMemberReferenceOperation { Instance: IInstanceReferenceOperation } } => true,
            IReturnOperation => method.DeclaredAccessibility != Accessibility.Public,
            _ => false,
        };
    }
}
