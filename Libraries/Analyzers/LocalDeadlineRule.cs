using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace Quorleans.Analyzers;

/// <summary>QRL006: C# converts a <c>DateTime</c> for <c>at:</c> silently, and takes one of unspecified kind for local time.</summary>
internal static class LocalDeadlineRule
{
    public static void Analyze(OperationAnalysisContext context, IInvocationOperation call)
    {
        if (call.TargetMethod.Name is not ("Add" or "AddToOutbox")) return;
        INamedTypeSymbol owner = call.TargetMethod.ContainingType;
        if (!owner.Is("Quorleans.Providers", "IOutbox") && !owner.Is("Orleans.Streams", "QuorleansOutboxExtensions")) return;
        foreach (IArgumentOperation argument in call.Arguments)
        {
            if (argument is not { Parameter.Name: "at", Value: IConversionOperation { IsImplicit: true, Operand: var time } }) continue;
            if (IsDateTime(time.Type) && !HasKind(time)) context.ReportDiagnostic(Rules.LocalDeadline.At(time, time.Syntax));
        }
    }

    private static bool IsDateTime(ITypeSymbol? type) => type?.SpecialType == SpecialType.System_DateTime;

    private static bool HasKind(IOperation? time) => time switch
    {
        IPropertyReferenceOperation { Property.Name: "UtcNow" or "Now" or "Today" or "UtcDateTime" or "LocalDateTime" } => true,
        IPropertyReferenceOperation { Property.Name: "Date" } date => HasKindAsDateTime(date.Instance),
        IInvocationOperation { TargetMethod.Name: "SpecifyKind" or "ToUniversalTime" or "ToLocalTime" or "ConvertTimeToUtc" } => true,
        IInvocationOperation call => HasKindAsDateTime(call.Instance),
        IBinaryOperation sum => HasKind(sum.LeftOperand),
        IObjectCreationOperation created => created.Arguments.Any(static argument => argument.Parameter?.Name == "kind"),
        _ => false,
    };

    private static bool HasKindAsDateTime(IOperation? source) => IsDateTime(source?.Type) && HasKind(source);
}
