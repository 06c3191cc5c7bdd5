using Quorleans.KeyValue;

namespace Quorleans.Clerk;

/// <summary>A service of an application's silo. The client ids of all its Clerks begin with the silo's id.</summary>
/// <param name="Id">Returns the 8 bytes by which <see cref="OperationKind.Fence"/> names the silo.</param>
internal sealed record ClerkOwner(Func<byte[]> Id);
