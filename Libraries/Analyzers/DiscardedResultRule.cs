using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Quorleans.Analyzers;

/// <summary>QRL003: finds changed copies of the state, or of its parts, that the function of an update makes and nothing uses.</summary>
internal static class DiscardedResultRule
{
    public static void Analyze(OperationAnalysisContext context, IInvocationOperation update, IAnonymousFunctionOperation function)
    {
        if (function.Symbol.Parameters.FirstOrDefault() is not { } state) return;
        foreach (IOperation copy in function.Body.Executed())
        {
            if (OriginalOf(copy) is not { } original || !RootOf(original).Variable().IsSame(state)) continue;
            bool isDiscarded = copy.Ancestors().First(static one => one is not IConversionOperation) switch
            {
                IExpressionStatementOperation => true,

                // An explicit discard of a method's result may be a check: a dictionary's Add throws if it has the key.
                ISimpleAssignmentOperation { Target: IDiscardOperation } => copy is IWithOperation,
                ISimpleAssignmentOperation assignment when assignment.Target.Variable().IsSame(state) => IsNeverRead(assignment)
                    && (assignment.Parent is IExpressionStatementOperation || (assignment.Parent is IReturnOperation && IsLost(copy))),
                IReturnOperation => IsLost(copy),
                _ => false,
            };
            if (!isDiscarded) continue;
            context.ReportDiagnostic(Rules.DiscardedResult.At(copy, (copy as IInvocationOperation)?.TargetMethod.Name ?? "with"));
        }

        // UpdateAsync passes the function's result to its caller, and refuses a result that is another state.
        bool IsLost(IOperation result) => update.TargetMethod.Name == "UpdateAsync" && (result.Type.IsSame(state.Type)
            || update.Parent is IAwaitOperation { Parent: IExpressionStatementOperation } or IConversionOperation { Type.Name: "Task" });

        bool IsNeverRead(IOperation assignment) =>
            !assignment.Ancestors().TakeWhile(one => one != function).Any(static one => one is ILoopOperation)
            && !function.Body.Descendants().Any(static one => one is ILocalFunctionOperation or IAnonymousFunctionOperation)
            && function.UsesOf(state).All(use => use.Syntax.SpanStart < assignment.Syntax.Span.End);
    }

    private static IOperation? OriginalOf(IOperation copy) => copy switch
    {
        IWithOperation with => with.Operand,
        IInvocationOperation { Instance: { } collection, TargetMethod: var method }
            when method.ReturnType.IsSame(method.ContainingType) && method.ContainingType.IsIn("System.Collections.Immutable")
                && method.Parameters.All(static one => one.RefKind != RefKind.Out) => collection,
        _ => null,
    };

    private static IOperation RootOf(IOperation part) =>
        ((part as IMemberReferenceOperation)?.Instance ?? (part as IArrayElementReferenceOperation)?.ArrayReference ?? OriginalOf(part))
            is { } whole ? RootOf(whole) : part;
}
