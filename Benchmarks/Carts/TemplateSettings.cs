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
}
