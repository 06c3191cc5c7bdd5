using System.Data;
using System.Globalization;
using System.Numerics;
using System.Reflection;

namespace Quorleans.Sql;

/// <summary>Lets Dapper read a <see cref="long"/> as a <see cref="BigInteger"/>.</summary>
/// <remarks>
/// Version 0.7 returned sums as that type, so programs ask for it, and Dapper has no such conversion for scalars and constructors. The
/// package does not reference Dapper; this is its <c>ITypeHandler</c> by reflection. An application's own handler is left in place.
/// </remarks>
#pragma warning disable CA1852 // DispatchProxy derives from the class.
internal class DapperIntegers : DispatchProxy
#pragma warning restore CA1852
{
    public static void Register()
    {
        if (Type.GetType("Dapper.SqlMapper, Dapper") is not { } mapper || mapper.GetNestedType("ITypeHandler") is not { } handler) return;
        if (mapper.GetMethod("HasTypeHandler")?.Invoke(null, [typeof(BigInteger)]) is true) return;
        mapper.GetMethod("AddTypeHandler", [typeof(Type), handler])
            ?.Invoke(null, [typeof(BigInteger), Create(handler, typeof(DapperIntegers))]);
    }

    /// <inheritdoc/>
    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => args switch
    {
        [IDbDataParameter parameter, var value] => parameter.Value = value,
        [_, BigInteger number] => number,
        [_, double number] => new BigInteger(number),
        [_, not (null or DBNull) and var value] => new BigInteger(Convert.ToDecimal(value, CultureInfo.InvariantCulture)),
        _ => null,
    };
}
