using System.Buffers.Binary;
using System.Reflection;

namespace Quorleans.Providers.Storage.Json;

/// <summary>Recognizes a constructor that only copies its parameters, such as that of a positional record, by its IL.</summary>
internal static class PlainConstructors
{
    private const byte Nop = 0x00, LoadThis = 0x02, LoadThird = 0x05, LoadArgument = 0x0E, Call = 0x28, Return = 0x2A, StoreField = 0x7D;

    /// <summary>Whether a type's only public constructor puts each parameter into the member of its name, and does nothing else.</summary>
    public static bool OnlyAssigns(Type type, StateMember[] members)
    {
        if (type.GetConstructors() is not [{ } constructor]) return false;
        ParameterInfo[] parameters = constructor.GetParameters();
        List<(ParameterInfo From, FieldInfo To)> copies = [];
        return TryFollow(constructor, parameters, copies) && copies.DistinctBy(static copy => copy.To).Count() == parameters.Length
            && parameters.All(one => copies.FindAll(copy => copy.From == one) is [var only] && Belongs(one, only.To));

        bool Belongs(ParameterInfo parameter, FieldInfo field) => !parameter.CustomAttributes.Any(PlainTypes.ChangesJson)
            && Array.Find(members, one => one.JsonName.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase)) is { } member
            && member is { Role: MemberRole.Stored, IsParameter: true } && member.Type == parameter.ParameterType
            && member.Info.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase)
            && field.IsSame(MemberReflection.FieldOf(member.Info));
    }

    // Each statement must load "this" and some arguments. It then stores one, or calls a method of the same kind: a setter, or the
    // constructor of the base class.
    private static bool TryFollow(MethodBase method, ParameterInfo[] arguments, List<(ParameterInfo From, FieldInfo To)> copies)
    {
        if (method.DeclaringType == typeof(object)) return true;
        Type[] generics = method.DeclaringType!.GetGenericArguments();
        ReadOnlySpan<byte> code = method.GetMethodBody()?.GetILAsByteArray();
        for (; (code = code.TrimStart(Nop)) is [LoadThis, ..]; code = code[(1 + sizeof(int))..])
        {
            List<ParameterInfo> loaded = [];
            for (code = code[1..]; code[0] is (> LoadThis and <= LoadThird) or LoadArgument; code = code[(code[0] > LoadThird ? 2 : 1)..])
                loaded.Add(arguments[(code[0] == LoadArgument ? code[1] : code[0] - LoadThis) - 1]);
            if (code[0] is not (StoreField or Call)) return false;
            MemberInfo? target = method.Module.ResolveMember(BinaryPrimitives.ReadInt32LittleEndian(code[1..]), generics, null);
            if (target is FieldInfo field && loaded is [var only]) copies.Add((only, field));
            else if (target is not MethodBase inner || !MayFollow(inner, loaded.Count) || !TryFollow(inner, [.. loaded], copies))
                return false;
        }

        return code is [Return];
    }

    private static bool MayFollow(MethodBase method, int arguments) =>
        !method.IsStatic && (method.IsConstructor || method.IsGenerated()) && method.GetParameters().Length == arguments;
}
