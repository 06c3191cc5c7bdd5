namespace Quorleans.Hosting;

/// <summary>
/// How strictly a process with a secret or certificates uses TLS. A running cluster turns TLS on in three rolling restarts:
/// <see cref="Allow"/>, <see cref="Prefer"/>, <see cref="Require"/>.
/// </summary>
public enum TlsMode
{
    /// <summary>The process opens connections with TLS, and refuses those without. Only this mode protects the cluster.</summary>
    Require = 0,

    /// <summary>The process opens connections with TLS, and accepts both kinds.</summary>
    Prefer = 1,

    /// <summary>The process opens connections without TLS, and accepts both kinds.</summary>
    Allow = 2,
}
