using System.Collections.Concurrent;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Quorleans.Analyzers;

/// <summary>QRL004: finds repeated updates of a handler's inbox, within one class.</summary>
/// <remarks>A parameter of the type <c>IStateUpdater</c> may also get the state itself. So it counts only if an inbox reaches it.</remarks>
internal sealed class InboxUpdateRule
{
    private readonly ConcurrentBag<ISymbol> _inboxes = [];
    private readonly ConcurrentBag<(ISymbol From, ISymbol To)> _passed = [];
    private readonly ConcurrentBag<(ISymbol Updater, Diagnostic Report)> _repeated = [];

    public static void Register(SymbolStartAnalysisContext context)
    {
        InboxUpdateRule rule = new();
        context.RegisterOperationAction(call => rule.Collect((IInvocationOperation)call.Operation), OperationKind.Invocation);
        context.RegisterSymbolEndAction(rule.Report);
    }

    // A condition, a try block or a jump may limit a loop to one update, as in a search or a retry.
    private static bool IsRepeated(IInvocationOperation update, ISymbol inbox)
    {
        IOperation statement = StatementOf(update);
        IOperation body = statement.Parent as IBlockOperation ?? statement;
        if (body is IBlockOperation block && block.Operations.TakeWhile(one => one != statement).Any(IsAwaitedUpdate)) return true;
        if (body.Parent?.Consumer() is { TargetMethod.Name: "Select" } select)
        {
            return select.Ancestors().OfType<IInvocationOperation>().Any(static call => call.TargetMethod.Name == "WhenAll")
                && body.ChildOperations.Count == 1 && !MayBeFiltered(select.Receiver());
        }

        return !body.Jumps() && body.Parent switch
        {
            IForEachLoopOperation loop => loop.Body == body && !MayBeFiltered(loop.Collection.Unconverted()),
            IForLoopOperation { Condition: IBinaryOperation { OperatorKind: BinaryOperatorKind.LessThan } } loop => loop.Body == body,
            _ => false,
        };

        bool IsAwaitedUpdate(IOperation earlier) =>
            earlier is IExpressionStatementOperation { Operation: IAwaitOperation { Operation: IInvocationOperation call } }
            && call.IsUpdate() && call.Receiver().Variable().IsSame(inbox);
    }

    // The result of a method, also in a local variable, may have only the one item that concerns this grain.
    private static bool MayBeFiltered(IOperation? items) => items is not (IParameterReferenceOperation or IMemberReferenceOperation);

    // The largest piece of code that always runs the expression.
    private static IOperation StatementOf(IOperation part) => part.Parent is IAwaitOperation or IConversionOperation or IArgumentOperation
        or IInvocationOperation or ISimpleAssignmentOperation or ICompoundAssignmentOperation or IExpressionStatementOperation
        or IReturnOperation or IVariableInitializerOperation or IVariableDeclaratorOperation or IVariableDeclarationOperation
        or IVariableDeclarationGroupOperation ? StatementOf(part.Parent) : part;

    private static IParameterSymbol? UpdaterOf(IOperation? value) =>
        value is IParameterReferenceOperation { Parameter: var parameter } && parameter.Type.Is(Operations.Providers, "IStateUpdater")
        && !value.Ancestors().Last().UsesOf(parameter).Any(Operations.MayBeAssigned) ? parameter : null;

    private void Collect(IInvocationOperation call)
    {
        if (call.IsUpdate())
        {
            if (UpdaterOf(call.Receiver()) is { } updater && IsRepeated(call, updater))
                _repeated.Add((updater, Rules.RepeatedInboxUpdate.At(call, updater.Name)));
        }
        else if (call.TargetMethod.ContainingType.Is(Operations.Providers, "IAtomicState"))
        {
            IOperation? callback = call.Callback();
            IMethodSymbol? handler = (callback as IAnonymousFunctionOperation)?.Symbol ?? (callback as IMethodReferenceOperation)?.Method;
            if (handler?.Parameters.LastOrDefault() is { } inbox) _inboxes.Add(inbox.OriginalDefinition);
        }
        else
        {
            // A handler that passes a computed value may give the method a single item.
            foreach (IArgumentOperation argument in call.Arguments)
            {
                if (UpdaterOf(argument.Value) is { } from && argument.Parameter is { } to
                    && !call.Arguments.Any(static one => MayBeFiltered(one.Value.Unconverted())))
                {
                    _passed.Add((from, to.OriginalDefinition));
                }
            }
        }
    }

    private void Report(SymbolAnalysisContext context)
    {
        if (_repeated.IsEmpty) return;
        HashSet<ISymbol> inboxes = new(_inboxes, SymbolEqualityComparer.Default);
        for (bool hasGrown = true; hasGrown;) hasGrown = _passed.Any(call => inboxes.Contains(call.From) && inboxes.Add(call.To));
        foreach ((ISymbol updater, Diagnostic report) in _repeated)
            if (inboxes.Contains(updater)) context.ReportDiagnostic(report);
    }
}
