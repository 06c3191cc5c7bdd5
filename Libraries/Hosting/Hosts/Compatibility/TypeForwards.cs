using System.Runtime.CompilerServices;
using Quorleans.Hosting;

// Released programs look for these types in this assembly. They are in Quorleans.Clerk, because clients need them.
[assembly: TypeForwardedTo(typeof(ClusterCredentials))]
[assembly: TypeForwardedTo(typeof(ClusterError))]
[assembly: TypeForwardedTo(typeof(ClusterException))]
[assembly: TypeForwardedTo(typeof(TlsConfiguration))]
