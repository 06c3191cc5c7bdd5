using System.Globalization;
using Quorleans.MapReduce.Engine;
using Quorleans.MapReduce.Tasks;

namespace Quorleans.MapReduce.Worker;

// Applications reference this assembly. With top-level statements, ASP.NET Core would generate a public Program that hides theirs.
internal static class Program
{
    private static int Main(string[] args)
    {
        UserCulture.Initialize();
        if (args is not [string parent, string mark] || !int.TryParse(parent, NumberStyles.None, CultureInfo.InvariantCulture, out int id))
        {
            Console.Error.WriteLine(
                "This program runs users' MapReduce assemblies. A silo starts it; there is nothing to do with it by hand.");
            return 2;
        }

        Surroundings.Enter(id);
        using Channel channel = Channel.TakeStandardStreams();
        using RecordMark position = RecordMark.OpenExisting(mark);
        using TaskRunner runner = new(position);
        new Session(channel, runner, position).Run();
        return 0;
    }
}
