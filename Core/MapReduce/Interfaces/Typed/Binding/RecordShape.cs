using System.Reflection;
using System.Text.Json.Serialization;

namespace Quorleans.MapReduce;

/// <summary>
/// Creates objects of a type from rows. Each member gets its field, or what its declaration says, or the record is bad. The members are the
/// parameters of the longest constructor, and the other public properties and fields. Safe for several threads.
/// </summary>
internal sealed class RecordShape
{
    private readonly Type _type;
    private readonly ConstructorInvoker? _constructor;
    private readonly ParameterMember[] _parameters;
    private readonly PropertyMember[] _properties;

    /// <param name="isNested">Whether the objects are inside a field of the record.</param>
    /// <exception cref="NotSupportedException">The type cannot be created, or has no members.</exception>
    public RecordShape(Type type, bool isNested)
    {
        ConstructorInfo? constructor = ConstructorOf(type);
        List<MemberInfo> others = TypeFacts.PublicMembers(type);
        _type = type;
        _constructor = constructor is null ? null : ConstructorInvoker.Create(constructor);
        ParameterInfo[] parameters = constructor?.GetParameters() ?? [];
        _parameters = Array.ConvertAll(parameters, parameter => new ParameterMember(parameter, Take(others, parameter), isNested));
        _properties = [.. others.FindAll(PropertyMember.HoldsData).ConvertAll(member => new PropertyMember(member, parameters.Length > 0))];
        bool canBeCreated = type.IsValueType || (constructor is not null && !type.IsAbstract);
        if (!canBeCreated || _parameters.Length + _properties.Length == 0)
        {
            throw new NotSupportedException($"{TypeFacts.Name(type)} cannot be read from fields: it needs a public constructor, and "
                + "parameters or public properties; or give the job an InputCodec, or read Rows");
        }
    }

    /// <summary>The columns of the members in a row: mostly those of the row before.</summary>
    public ColumnMap ColumnsOf(Row row, ColumnMap? before)
    {
        if (before is not null && before.IsFor(row.Names)) return before;
        int positional = _parameters.Length > 0 ? _parameters.Length : _properties.Length;
        return new ColumnMap(row.Names, [.. _parameters, .. _properties], positional);
    }

    /// <exception cref="FormatException">A member gets no value.</exception>
    public object Read(Row row, ColumnMap columns, ITaskContext context)
    {
        object?[] arguments = new object?[_parameters.Length];
        for (int i = 0; i < arguments.Length; i++) arguments[i] = _parameters[i].Read(row, columns[i], context);
        object record = _constructor?.Invoke(arguments.AsSpan()) ?? Activator.CreateInstance(_type)!;
        for (int i = 0; i < _properties.Length; i++) _properties[i].Fill(record, row, columns[arguments.Length + i], context);
        return record;
    }

    private static ConstructorInfo? ConstructorOf(Type type)
    {
        ConstructorInfo[] all = type.GetConstructors();
        if (all is [ConstructorInfo only]) return only;
        return Array.Find(all, static constructor => constructor.IsDefined(typeof(JsonConstructorAttribute)))
            ?? all.MaxBy(static constructor => constructor.GetParameters().Length);
    }

    // The constructor may check or change its argument, so the property of the same name must not be set afterwards.
    private static MemberInfo? Take(List<MemberInfo> members, ParameterInfo parameter)
    {
        string name = ColumnMap.Plain(parameter.Name!);
        MemberInfo? same = members.Find(member => ColumnMap.Plain(member.Name) == name);
        if (same is not null) members.Remove(same);
        return same;
    }
}
