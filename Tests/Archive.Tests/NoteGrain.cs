using Quorleans.Providers;

namespace Quorleans.Archive.Tests;

public interface INoteGrain : IGrainWithStringKey
{
    Task WriteAsync(string text);

    Task<string?> ReadAsync();

    Task RemindAsync(string name);

    Task<string[]> ListRemindersAsync();
}

[GenerateSerializer]
public sealed class Note
{
    [Id(0)]
    public string? Text { get; set; }
}

public sealed class NoteGrain([PersistentState("note")] IPersistentState<Note> note) : Grain, INoteGrain, IRemindable
{
    /// <summary>A note with this text changes it when its grain is deactivated.</summary>
    public const string Open = "open", Closed = "closed";

    public static GrainIndex<Note, string> ByInitial { get; } = new("initial", "note", "note", static stored => [stored.Text?[..1]]);

    public Task WriteAsync(string text)
    {
        note.State.Text = text;
        return note.WriteStateAsync();
    }

    public Task<string?> ReadAsync() => Task.FromResult(note.State.Text);

    public Task RemindAsync(string name) => this.RegisterOrUpdateReminder(name, TimeSpan.FromDays(1), TimeSpan.FromDays(1));

    public async Task<string[]> ListRemindersAsync() => [.. (await this.GetReminders()).Select(static reminder => reminder.ReminderName)];

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        note.State.Text == Open ? WriteAsync(Closed) : Task.CompletedTask;
}
