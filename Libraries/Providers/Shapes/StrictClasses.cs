namespace Quorleans.Providers.Shapes;

/// <summary>Is among a silo's services if only declarations may decide where a stored value belongs.</summary>
internal sealed class StrictClasses;
