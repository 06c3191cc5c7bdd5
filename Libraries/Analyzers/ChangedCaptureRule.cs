using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Quorleans.Analyzers;

/// <summary>QRL002: reads the statements after an update that is not awaited, until one of them may wait for it.</summary>
internal static class ChangedCaptureRule
{
    public static void Analyze(OperationAnalysisContext context, IInvocationOperation update, IAnonymousFunctionOperation function)
    {
        if (!IsLeftRunning(update, out ISymbol? task)) return;
        IOperation? start = update.Ancestors().FirstOrDefault(static one => one.Parent is IBlockOperation or ILoopOperation);
        if (start is null || start.Jumps() || start.Executed().Any(Operations.IsAwait)) return;
        foreach (IOperation statement in After(start))
        {
            if (statement.Jumps() || statement is IThrowOperation) return;
            if (statement.UsesOf(task).Any(static use => !IsAddedTo(use)) || statement.Executed().Any(Operations.IsAwait))
            {
                // An await that depends on a fixed setting is skipped in some deployment. Any other condition may be about the update.
                if (statement is IConditionalOperation { WhenFalse: null } choice && choice.Condition.Variable() is IFieldSymbol flag
                    && flag.IsReadOnly && !function.UsesOf(flag).Any())
                {
                    continue;
                }

                return;
            }

            if (ChangedBy(statement) is not { } changed) continue;

            // A function that assigns the variable passes a result through it.
            IOperation[] uses = [.. function.Descendants().Where(use => AreSame(use, changed))];
            if (uses.Any(Operations.MayBeAssigned) || uses.All(static use => use.Ancestors().Any(static one => one is INameOfOperation)))
                continue;
            context.ReportDiagnostic(Rules.ChangedCapture.At(statement, changed.Syntax));
            return;
        }
    }

    /// <param name="task">The variable or collection that keeps the update's task; null if it is dropped.</param>
    private static bool IsLeftRunning(IOperation update, out ISymbol? task)
    {
        IOperation? use = update.Ancestors().FirstOrDefault(static one => one is not (IConversionOperation or IArgumentOperation));
        task = use switch
        {
            IVariableInitializerOperation { Parent: IVariableDeclaratorOperation variable } => variable.Symbol,
            ISimpleAssignmentOperation { Target: IArrayElementReferenceOperation element } => element.ArrayReference.Variable(),
            ISimpleAssignmentOperation assignment => assignment.Target.Variable(),
            IInvocationOperation call when call.Adds() => call.Receiver().Variable(),
            _ => null,
        };
        return task is not null || use is IExpressionStatementOperation or ISimpleAssignmentOperation { Target: IDiscardOperation }
            or IInvocationOperation { TargetMethod.Name: "Ignore" };
    }

    private static bool IsAddedTo(IOperation collection) => collection.Parent is IInvocationOperation call && call.Adds();

    // The statements that certainly follow one, with the step of a for loop and the assignments that begin the next round.
    private static IEnumerable<IOperation> After(IOperation statement) => statement.Parent switch
    {
        IBlockOperation block when block.Operations.Any(Operations.IsAwait) => [],
        IBlockOperation block => block.Operations.SkipWhile(one => one != statement).Skip(1).Concat(After(block))
            .Concat(block.Operations.TakeWhile(one => one != statement && AssignsOuterVariable(one, block.Parent))),
        IConditionalOperation choice => After(choice),
        IForLoopOperation loop when loop.Body == statement => loop.AtLoopBottom,
        _ => [],
    };

    private static bool AssignsOuterVariable(IOperation statement, IOperation? loop) =>
        loop is IForLoopOperation or IForEachLoopOperation { IsAsynchronous: false }
        && statement is IExpressionStatementOperation { Operation: ISimpleAssignmentOperation { Target: ILocalReferenceOperation target } }
        && target.Local.Locations.All(place => place.SourceSpan.Start < loop.Syntax.SpanStart);

    // A function may be meant to store the latest value of a field, or all items that have arrived. So only a reset of these counts.
    private static IOperation? ChangedBy(IOperation statement) => (statement as IExpressionStatementOperation)?.Operation switch
    {
        IAssignmentOperation { Target: ILocalReferenceOperation or IParameterReferenceOperation } assignment => assignment.Target,
        IIncrementOrDecrementOperation { Target: ILocalReferenceOperation or IParameterReferenceOperation } step => step.Target,
        ISimpleAssignmentOperation assignment when IsEmpty(assignment.Value.Unconverted()) => assignment.Target,
        IInvocationOperation call when call.Removes() => call.Receiver(),
        _ => null,
    };

    private static bool IsEmpty(IOperation? value) => value is IDefaultValueOperation
        or { ConstantValue: { HasValue: true, Value: null or 0 or 0L or 0d or 0m or "" } }
        or ICollectionExpressionOperation { Elements.IsEmpty: true }
        or IObjectCreationOperation { Arguments.IsEmpty: true, Initializer: null };

    private static bool AreSame(IOperation? one, IOperation? other) => (one, other) switch
    {
        (null, null) => true,
        (IInstanceReferenceOperation a, IInstanceReferenceOperation b) => a.ReferenceKind == b.ReferenceKind,
        _ => one.Variable().IsSame(other.Variable())
            && AreSame((one as IMemberReferenceOperation)?.Instance, (other as IMemberReferenceOperation)?.Instance),
    };
}
