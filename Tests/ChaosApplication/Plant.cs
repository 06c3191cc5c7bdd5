namespace Quorleans.ChaosApplication;

/// <summary>Whether each part of the application breaks a promise on purpose, to show that its checker notices.</summary>
public sealed record Plant(bool IsOn);
