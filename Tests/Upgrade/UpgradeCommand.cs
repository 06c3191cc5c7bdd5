using System.CommandLine;

namespace Quorleans.Upgrade;

/// <summary>The command line: which earlier program the cluster is upgraded from.</summary>
internal static class UpgradeCommand
{
    public static RootCommand Create()
    {
        Option<bool> application = new("--application") { Description = "Upgrade an application with states and streams, not the server" };
        Option<bool> six = new("--six") { Description = "Upgrade six processes of the application, from 0.9 or later, while events wait" };
        Option<string?> from = new("--from")
        {
            Description = "The commit of the earlier program [default: ee343fb; 3f8c6d94 for an application; 6db819d8 for six]",
            HelpName = "COMMIT",
        };
        Option<string?> programs = new("--programs") { Description = "A folder with that program, built before: silo/ and client/. It is built there when it is missing [default: a temporary folder]", HelpName = "DIR" };
        RootCommand root = new(
            "Upgrades a cluster of three processes from an earlier commit to this program and back, one node at a time, under load.")
        {
            from, programs, application, six,
        };
        root.SetAction(async (parsed, stop) =>
        {
            try
            {
                bool isLarge = parsed.GetValue(six);
                bool isApplication = isLarge || parsed.GetValue(application);
                string commit = parsed.GetValue(from) ?? (isLarge ? "6db819d8" : isApplication ? "3f8c6d94" : "ee343fb");
                await UpgradeRun.RunAsync(commit, parsed.GetValue(programs), isApplication, isLarge ? 6 : 3, stop);
                return 0;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                await Console.Error.WriteLineAsync($"upgrade: {e}", CancellationToken.None);
                return 1;
            }
        });
        return root;
    }
}
