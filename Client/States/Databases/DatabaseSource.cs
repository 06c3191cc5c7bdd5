using System.Runtime.CompilerServices;
using Quorleans.Providers.States;

namespace Quorleans.Client.States.Databases;

/// <summary>The part of a database that an import copies.</summary>
/// <param name="ServiceId">The ServiceId in the database; null if the user has named none.</param>
/// <param name="Target">The scope in the store.</param>
/// <param name="Version">See <see cref="GrainItem.SourceVersion"/>.</param>
internal sealed record DatabaseSelection(string? ServiceId, StateScope Target, long Version)
{
    /// <summary>Whether states are copied.</summary>
    public bool HasStates { get; init; } = true;

    /// <summary>Whether reminders are copied.</summary>
    public bool HasReminders { get; init; } = true;
}

/// <summary>A database that Orleans' providers have filled. It only reads, and its errors never show the password.</summary>
/// <param name="selection">The part to copy.</param>
internal abstract class DatabaseSource(DatabaseSelection selection) : IImportSource
{
    /// <summary>The name of the state in which Orleans' streams keep their subscriptions.</summary>
    public const string Subscriptions = "PubSubRendezvousGrain";

    private const int MostServicesNamed = 10, MostCauseLength = 300;

    /// <inheritdoc/>
    public abstract string Name { get; }

    /// <inheritdoc/>
    public bool IsFile => false;

    /// <inheritdoc/>
    public virtual string? Remark => null;

    /// <summary>The part to copy.</summary>
    protected DatabaseSelection Selection => selection;

    /// <summary>The password in the connection string, if it has one.</summary>
    protected abstract string? Password { get; }

    /// <inheritdoc/>
    public async IAsyncEnumerable<GrainItem> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        long count = 0;
        await using IAsyncEnumerator<GrainItem> items = ReadAllAsync(cancellationToken).GetAsyncEnumerator(cancellationToken);
        while (true)
        {
            try
            {
                if (!await items.MoveNextAsync()) yield break;
            }
            catch (Exception e) when (e is not (ClientException or OutOfMemoryException) && !cancellationToken.IsCancellationRequested)
            {
                string stage = count == 0 ? "cannot be read" : $"failed after {GrainText.Count(count, "item")}";
                throw new ClientException($"{Name} {stage}: {CauseOf(e)}");
            }

            count++;
            yield return items.Current with { SourceVersion = selection.Version };
        }
    }

    /// <summary>Connects to the database.</summary>
    protected abstract Task<IDatabaseReader> OpenAsync(CancellationToken cancellationToken);

    private async IAsyncEnumerable<GrainItem> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await using IDatabaseReader reader = await OpenAsync(cancellationToken);
        bool isEmpty = true;
        if (selection.ServiceId is { } service)
        {
            IAsyncEnumerable<GrainItem> items = AsyncEnumerable.Empty<GrainItem>();
            if (selection.HasStates) items = reader.ReadStatesAsync(service, cancellationToken);
            if (selection.HasReminders) items = items.Concat(reader.ReadRemindersAsync(service, cancellationToken));
            await foreach (GrainItem item in items)
            {
                isEmpty = false;
                yield return item;
            }
        }

        if (isEmpty) await RequireServiceAsync(reader, cancellationToken);
        reader.RequireComplete();
    }

    private async Task RequireServiceAsync(IDatabaseReader reader, CancellationToken cancellationToken)
    {
        SortedSet<string> others = new(StringComparer.Ordinal);
        await foreach (string service in reader.ListServicesAsync(cancellationToken))
        {
            if (service == selection.ServiceId) return;
            if (others.Count < MostServicesNamed) others.Add(service);
        }

        if (others.Count == 0)
            throw ClientException.Usage($"{Name} has no states or reminders in the form of Orleans' providers; is it the right database?");
        string known = string.Join(", ", others.Select(GrainText.Quote));
        throw ClientException.Usage(selection.ServiceId is { } wrong
            ? $"{Name} has nothing of the ServiceId {GrainText.Quote(wrong)}; it has {known}. Correct --service, or add --from-service"
            : $"add --service with the application's ServiceId; {Name} has {known}");
    }

    private string CauseOf(Exception e)
    {
        string cause = e.InnerException is { } inner && !e.Message.Contains(inner.Message, StringComparison.Ordinal)
            ? $"{e.Message.TrimEnd('.')}: {inner.Message}"
            : e.Message;
        if (!string.IsNullOrEmpty(Password)) cause = cause.Replace(Password, "***", StringComparison.Ordinal);
        cause = cause.ReplaceLineEndings(" ");
        return GrainText.Escape(cause.Length <= MostCauseLength ? cause : cause[..MostCauseLength] + "…");
    }
}

/// <summary>One connection to a database. Its methods keep a bounded number of items in memory.</summary>
internal interface IDatabaseReader : IAsyncDisposable
{
    /// <summary>Reads the states of a service.</summary>
    IAsyncEnumerable<GrainItem> ReadStatesAsync(string service, CancellationToken cancellationToken);

    /// <summary>Reads the reminders of a service.</summary>
    IAsyncEnumerable<GrainItem> ReadRemindersAsync(string service, CancellationToken cancellationToken);

    /// <summary>Lists the services that have states or reminders, each at least once.</summary>
    IAsyncEnumerable<string> ListServicesAsync(CancellationToken cancellationToken);

    /// <summary>Throws if the reads may have left something out.</summary>
    void RequireComplete();
}
