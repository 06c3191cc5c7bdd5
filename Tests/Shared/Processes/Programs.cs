using System.Reflection;

namespace Quorleans.Tests.Shared.Processes;

/// <summary>Where the built executables lie.</summary>
internal static class Programs
{
    /// <summary>The silo.</summary>
    public static string Silo => Find("Quorleans.Silo");

    /// <summary>The client.</summary>
    public static string Client => Find("Quorleans.Client");

    /// <summary>A <c>PATH</c> with the tool that has the SQL engine.</summary>
    public static string PathWithSqlEngine =>
        Path.GetDirectoryName(Find("quorleans-sql-engine")) + Path.PathSeparator + Environment.GetEnvironmentVariable("PATH");

    /// <summary>The chaos.</summary>
    public static string Chaos => Find("Quorleans.Chaos");

    /// <summary>The application that the chaos runs.</summary>
    public static string ChaosApplication => Find("Quorleans.ChaosApplication");

    /// <summary>An application whose dependencies are other versions of the client's.</summary>
    public static string DependentApplication => Metadata("Program:Quorleans.DependentApplication");

    /// <summary>The project file of the silo.</summary>
    public static string SiloProject => Metadata("Project:Quorleans.Silo");

    /// <summary>The project file of the sample application, beside its settings and its page.</summary>
    public static string ShopProject => Metadata("Project:Quorleans.Samples.Shop");

    /// <summary>An application whose silos keep its data.</summary>
    public static string GuestApplication => Find("Quorleans.GuestApplication");

    /// <summary>The application with SignalR hubs.</summary>
    public static string HubApplication => Find("Quorleans.HubApplication");

    /// <summary>The sample application.</summary>
    public static string Shop => Find("Quorleans.Samples.Shop");

    /// <summary>The sample application without outbox and inbox.</summary>
    public static string UnsafeShop => Find("Quorleans.UnsafeShop");

    /// <summary>The sample of the Raft library.</summary>
    public static string RaftCluster => Find("Quorleans.Samples.RaftCluster");

    private static string Find(string name)
    {
        string assembly = Metadata($"Program:{name}");
        string executable = Path.ChangeExtension(assembly, OperatingSystem.IsWindows() ? ".exe" : null);
        return File.Exists(executable) ? executable : throw new FileNotFoundException($"{name} is not built.", executable);
    }

    private static string Metadata(string key) =>
        typeof(Programs).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(attribute => attribute.Key == key).Value!;
}
