using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Quorleans.Analyzers;

/// <summary>Reports code that misuses <c>IAtomicState</c> or an outbox. See <c>docs/analyzer.md</c>.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class AtomicStateAnalyzer : DiagnosticAnalyzer
{
    /// <inheritdoc/>
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics { get; } =
    [
        Rules.ChangeOfState, Rules.ItemOfState, Rules.ChangedCapture, Rules.DiscardedResult, Rules.RepeatedInboxUpdate,
        Rules.PersistentInbox, Rules.LocalDeadline,
    ];

    /// <inheritdoc/>
    public override void Initialize(AnalysisContext context)
    {
        context.EnableConcurrentExecution();
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.RegisterOperationAction(ChangeOfStateRule.Analyze, OperationKind.PropertyReference);
        context.RegisterOperationAction(AnalyzeCall, OperationKind.Invocation);
        context.RegisterSymbolStartAction(InboxUpdateRule.Register, SymbolKind.NamedType);
    }

    private static void AnalyzeCall(OperationAnalysisContext context)
    {
        IInvocationOperation call = (IInvocationOperation)context.Operation;
        if (call.TargetMethod.Name is "ResumeWithInboxAsync" or "SubscribeWithInboxAsync"
            && call.TargetMethod.ContainingType.Is("Orleans.Streams", "QuorleansOutboxExtensions"))
        {
            context.ReportDiagnostic(Rules.PersistentInbox.At(call, call.TargetMethod.Name));
        }

        LocalDeadlineRule.Analyze(context, call);
        if (!call.IsUpdate() || call.Callback() is not IAnonymousFunctionOperation function) return;
        ChangedCaptureRule.Analyze(context, call, function);
        DiscardedResultRule.Analyze(context, call, function);
    }
}
