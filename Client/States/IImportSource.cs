namespace Quorleans.Client.States;

/// <summary>The states and reminders that <c>grains import</c> copies. <see cref="GrainImporter"/> checks and writes them.</summary>
internal interface IImportSource
{
    /// <summary>The source's name for messages, without a password.</summary>
    string Name { get; }

    /// <summary>Whether the source is a file. A database never replaces the items of a file.</summary>
    bool IsFile { get; }

    /// <summary>An assumption of <see cref="ReadAsync"/> that the user should check; null if there is none.</summary>
    string? Remark => null;

    /// <summary>Reads all items, in any order and with bounded memory. It is called once. An item may occur twice.</summary>
    /// <exception cref="ClientException">The source is unreachable, malformed or incomplete. Nothing is imported then.</exception>
    IAsyncEnumerable<GrainItem> ReadAsync(CancellationToken cancellationToken);
}
