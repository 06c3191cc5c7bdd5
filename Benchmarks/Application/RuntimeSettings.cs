namespace Quorleans.Benchmarks.Application;

/// <summary>The settings of <c>QuorleansRuntimeSettings</c>.</summary>
[Flags]
internal enum RuntimeSettings
{
    /// <summary>.NET's defaults.</summary>
    None = 0,

    /// <summary><c>TieredPGO</c> is off.</summary>
    NoProfiles = 1,

    /// <summary><c>CallCountThreshold</c> is 1,000.</summary>
    LateRecompilation = 2,

    /// <summary><c>UnfairSemaphoreSpinLimit</c> is 0.</summary>
    NoSpinning = 4,

    /// <summary>Those that Packages/Quorleans/RuntimeSettings.targets sets.</summary>
    All = NoProfiles | LateRecompilation | NoSpinning,

    /// <summary>The template turns <c>TieredPGO</c> on again.</summary>
    Template = LateRecompilation | NoSpinning,
}
