using System.Globalization;
using System.Security.Cryptography;

namespace Quorleans.Clerk;

/// <summary>Creates ids of jobs.</summary>
public static class JobIds
{
    /// <summary>Creates an id from the time and a random number, such as <c>20261125-221530-7f3a9c01</c>.</summary>
    public static string Create(TimeProvider time)
    {
        ArgumentNullException.ThrowIfNull(time);
        return string.Create(CultureInfo.InvariantCulture, $"{time.GetUtcNow():yyyyMMdd-HHmmss}-{RandomNumberGenerator.GetHexString(8, lowercase: true)}");
    }
}
