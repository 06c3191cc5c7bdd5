using System.Runtime.CompilerServices;

namespace Quorleans.Providers.Indexes;

/// <summary>Writes and reads <see cref="IndexDefinition.ValueType"/>, such as <c>(String, DateTime) descending</c>.</summary>
/// <remarks>The direction is a part of this text, because earlier versions drop unknown members when they rewrite the catalog.</remarks>
internal static class IndexTypes
{
    private const int MaxParts = 5;
    private const string Descending = " descending", Separator = ", ";

    /// <summary>The types of a tuple's parts, or the single type.</summary>
    /// <exception cref="NotSupportedException">The tuple has too few or too many parts.</exception>
    public static Type[] PartsOf(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        bool isValueTuple = type.IsValueType && type.Namespace == nameof(System) && type.IsAssignableTo(typeof(ITuple));
        if (!isValueTuple) return [type];
        if (type.GenericTypeArguments.Length is >= 2 and <= MaxParts) return type.GenericTypeArguments;
        throw new NotSupportedException($"An index cannot have values of type {type}. Use a tuple of 2 to {MaxParts} parts.");
    }

    /// <param name="parts">The results of <see cref="IndexValue.NameOf"/>.</param>
    public static string Format(string[] parts, bool isDescending)
    {
        string name = parts is [var single] ? single : $"({string.Join(Separator, parts)})";
        return isDescending ? name + Descending : name;
    }

    public static bool IsDescending(string valueType) => valueType.EndsWith(Descending, StringComparison.Ordinal);

    public static string[] ParseParts(string valueType) =>
        valueType.Replace(Descending, "", StringComparison.Ordinal).Trim('(', ')').Split(Separator);
}
