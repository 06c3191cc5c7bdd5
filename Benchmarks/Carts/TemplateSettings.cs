namespace Quorleans.Benchmarks.Carts;

/// <summary>The calls that the template makes in the version that this application is built against.</summary>
internal static class TemplateSettings
{
    /// <summary>Makes the calls, except for those that a setting turns off.</summary>
    public static void UseTemplateSettings(this ISiloBuilder silo, IConfiguration settings)
    {
#if !BEFORE_0_11
        silo.UseQuorleansStrictClasses().UseQuorleansDefaults(QuorleansDefaults.V0_11 with
        {
            FailureDetection = IsOn("FailureDetection"), Placement = IsOn("BesideData"), LoadShedding = IsOn("LoadShedding"),
        });
#else
        if (IsOn("FailureDetection")) silo.UseQuorleansFailureDetection();
#if !BEFORE_0_9
        silo.UseQuorleansStrictClasses().UseQuorleansHeapLimit();
#endif
#if !BEFORE_0_10
        if (IsOn("BesideData")) silo.UseQuorleansPlacement();
#endif
#endif

        bool IsOn(string part) => settings.GetValue(part, defaultValue: true);
    }

    /// <summary>Lets the grains that the store does not place go to random silos.</summary>
    /// <remarks>
    /// Orleans' default goes by the silos' load, so a burst of activations gives one of three silos 27 to 40 % of the grains. The capacity
    /// then depends on the share that the leader's silo happens to get.
    /// </remarks>
    public static void SpreadGrainsEvenly(this ISiloBuilder silo, IConfiguration settings)
    {
        silo.Services.AddSingleton<PlacementStrategy, RandomPlacement>();
#if !BEFORE_0_11
        // The recommended settings leave the placement to an application that has a strategy of its own.
        if (settings.GetValue<bool>("BesideData")) silo.UseQuorleansPlacement();
#endif
    }
}
