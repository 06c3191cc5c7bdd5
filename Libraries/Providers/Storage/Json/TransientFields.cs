using System.Reflection;
using System.Runtime.Serialization;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Recognizes the private fields that a write may leave out, although their class has no ids.</summary>
internal static class TransientFields
{
    // These compute, synchronize or refer to something within one process. No serializer would store them.
    private static readonly Type[] Types =
    [
        typeof(Delegate), typeof(Lazy<>), typeof(WeakReference), typeof(WeakReference<>), typeof(Regex), typeof(Random), typeof(ILogger),
        typeof(TimeProvider), typeof(IServiceProvider), typeof(IGrainFactory), typeof(System.Diagnostics.Stopwatch),
    ];

    /// <summary>Whether a field's type, or an attribute of another serializer, shows that it holds no stored data.</summary>
    public static bool Contains(FieldInfo field)
    {
        Type type = Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType;
        if (type.IsGenericType) type = type.GetGenericTypeDefinition();
        if (type.Namespace is "System.Threading" or "System.Threading.Tasks" || Array.Exists(Types, type.IsAssignableTo)) return true;
        return MemberReflection.OwnerOf(field).GetCustomAttributes()
            .Any(static one => one is IgnoreDataMemberAttribute or JsonIgnoreAttribute { Condition: JsonIgnoreCondition.Always });
    }
}
