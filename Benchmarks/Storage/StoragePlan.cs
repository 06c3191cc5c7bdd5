namespace Quorleans.Benchmarks.Storage;

/// <summary>The sizes and durations of <c>storage</c>.</summary>
/// <param name="Folder">Gets the data.</param>
/// <param name="Silo">The silo's executable.</param>
/// <param name="Baseline">The silo of the in-memory store; null for this program at cluster version 3.</param>
/// <param name="LargeBytes">The data of the single node.</param>
/// <param name="HeapBytes">The limit of its heap.</param>
/// <param name="BudgetBytes">The memory budget of each of three nodes with cold data.</param>
/// <param name="Rounds">The number of rounds that count.</param>
/// <param name="Time">The duration of a measurement in a round.</param>
internal sealed record StoragePlan(
    DirectoryInfo Folder, string Silo, string? Baseline, long LargeBytes, long HeapBytes, long BudgetBytes, int Rounds, TimeSpan Time)
{
    public const int ValueBytes = 1024, Clients = 64;

    /// <summary>The size of the cold data, as a multiple of the budget.</summary>
    public required double Times { get; init; }

    public long ColdBytes => (long)(Times * BudgetBytes);

    public string ColdName => FormattableString.Invariant($"{Times} times the budget");

    /// <summary>Runs a part in a folder of its own, which is deleted afterwards.</summary>
    public async Task<T> InFolderAsync<T>(string name, Func<string, Task<T>> part)
    {
        DirectoryInfo folder = Folder.CreateSubdirectory(name);
        try
        {
            return await part(folder.FullName);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
