using Quorleans.Mutation;
using Xunit;

namespace Quorleans.Raft.Tests;

/// <summary>The gate of <c>Tests/Mutation</c> takes an hour. These tests find a mutant that does not fit the sources at once.</summary>
public sealed class MutantTests
{
    [Fact]
    public void EachMutant_FitsTheSourcesExactlyOnce()
    {
        string root = Root();
        string readme = File.ReadAllText(Path.Combine(root, "Tests", "Mutation", "README.md"));
        List<string> wrong = [];
        IReadOnlyList<Mutant> mutants = Mutant.ReadAll(Path.Combine(root, "Tests", "Mutation", "mutants"));
        Assert.NotEmpty(mutants);
        foreach (Mutant mutant in mutants)
        {
            if (!readme.Contains($"\n| {mutant.Id} | {mutant.Title} | ", StringComparison.Ordinal)) wrong.Add($"{mutant.Id} is not in the README's table, or has another title there.");
            try
            {
                mutant.Apply(root);
            }
            catch (MutationException e)
            {
                wrong.Add(e.Message);
            }
        }

        Assert.Empty(wrong);
    }

    // In a fresh clone, the gate has only the test programs that its own project builds.
    [Fact]
    public void EachTestProjectThatHunts_IsBuiltWithTheGate()
    {
        const string prefix = "tests:";
        string gate = Path.Combine(Root(), "Tests", "Mutation");
        string references = File.ReadAllText(Path.Combine(gate, "Quorleans.Mutation.csproj"));
        string[] projects =
        [
            .. Mutant.ReadAll(Path.Combine(gate, "mutants"))
                .SelectMany(static mutant => mutant.Hunt)
                .Where(static hunter => hunter.StartsWith(prefix, StringComparison.Ordinal) && hunter.Contains('/'))
                .Select(static hunter => hunter[prefix.Length..].Split('/')[0])
                .Distinct(),
        ];

        Assert.NotEmpty(projects);
        Assert.All(projects, project => Assert.Contains($"Include=\"../{project}/", references, StringComparison.Ordinal));
    }

    private static string Root()
    {
        string? folder = AppContext.BaseDirectory;
        while (folder is not null && !File.Exists(Path.Combine(folder, "Orleans.sln"))) folder = Path.GetDirectoryName(folder);
        return folder ?? throw new DirectoryNotFoundException("The test must run inside the repository.");
    }
}
