using Microsoft.CodeAnalysis;

namespace Quorleans.Analyzers;

/// <summary>The diagnostics. None is an error, so a program that an earlier release has compiled still compiles.</summary>
/// <remarks>A build prints only the message, so each message has the right code. Editors also show the description.</remarks>
internal static class Rules
{
    private const string Category = "Quorleans";

    public static readonly DiagnosticDescriptor ChangeOfState = new(
        "QRL001", "A change through State is never stored",
        "The change of '{0}' is never stored, because it goes through State. Change the parameter of an update instead, as in "
        + "'await account.UpdateAsync((state, outbox) => state.Total += 20)'.",
        Category, DiagnosticSeverity.Warning, isEnabledByDefault: true,
        "State shows the committed content. An update stores only the private copy that its function gets as the first parameter.");

    public static readonly DiagnosticDescriptor ItemOfState = new(
        "QRL001", "An object from State is not in the update's copy",
        "'{0}' comes from State, so the list of the update's copy never contains it. Search by a key, as in "
        + "'state.Lines.RemoveAll(line => line.Id == id)'.",
        Category, DiagnosticSeverity.Warning, isEnabledByDefault: true,
        "The copy has objects of its own, and a class without Equals is compared by reference.");

    public static readonly DiagnosticDescriptor ChangedCapture = new(
        "QRL002", "A captured variable changes before the update runs",
        "'{0}' changes before the update is awaited, so the update's function sees the new value. Capture a copy, as in "
        + "'var items = buffer.ToArray()' or 'int index = i', or await the update first.",
        Category, DiagnosticSeverity.Warning, isEnabledByDefault: true,
        "The function of an update runs after the method has returned its task, and may run again until that task ends.");

    public static readonly DiagnosticDescriptor DiscardedResult = new(
        "QRL003", "A new immutable value is discarded",
        "'{0}' creates a new value, which is never stored. Assign it, as in 'state.Tags = state.Tags.Add(tag)', or return a new state, "
        + "as in 'await profile.ReplaceAsync((state, outbox) => state with {{ Name = name }})'.",
        Category, DiagnosticSeverity.Warning, isEnabledByDefault: true,
        "A 'with' expression and the methods of immutable collections leave their object as it is. UpdateAsync stores that object.");

    public static readonly DiagnosticDescriptor RepeatedInboxUpdate = new(
        "QRL004", "A handler updates its inbox more than once",
        "The first update of '{0}' commits the event, and the second one throws. Make all changes in one update, as in "
        + "'await inbox.UpdateAsync((state, outbox) => {{ foreach (var line in lines) state.Total += line; }})'.",
        Category, DiagnosticSeverity.Warning, isEnabledByDefault: true,
        "An event takes effect by one update. After a second one, only a part of the effect is stored, and the event is a dead letter.");

    public static readonly DiagnosticDescriptor PersistentInbox = new(
        "QRL005", "IAtomicState has a stronger inbox",
        "With '{0}', an event can count twice if another task changes the state for its handler. Consider IAtomicState, as in "
        + "'account.ResumeAsync(handle, (amount, inbox) => inbox.UpdateAsync((state, outbox) => state.Total += amount))'.",
        Category, DiagnosticSeverity.Info, isEnabledByDefault: true,
        "All calls of a grain share the object of an IPersistentState. IAtomicState stores the same record, so it needs no migration.");

    public static readonly DiagnosticDescriptor LocalDeadline = new(
        "QRL006", "A DateTime as the time of an event may count as local",
        "If the kind of '{0}' is unspecified, it counts as the silo's local time, and the event can come hours early. Pass a "
        + "DateTimeOffset, or 'DateTime.SpecifyKind({0}, DateTimeKind.Utc)'.",
        Category, DiagnosticSeverity.Warning, isEnabledByDefault: true,
        "A DateTime from a parser or a database often has no kind. An index takes it for UTC, but the conversion for at: does not.");

    public static Diagnostic At(this DiagnosticDescriptor rule, IOperation place, object name) =>
        Diagnostic.Create(rule, place.Syntax.GetLocation(), name.ToString());
}
