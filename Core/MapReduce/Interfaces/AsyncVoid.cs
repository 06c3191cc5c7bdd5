using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Quorleans.MapReduce;

/// <summary>Refuses mappers and reducers with an <c>async void</c> method. It returns at its first wait, before its output.</summary>
internal static class AsyncVoid
{
    /// <summary>The remedy for a mapper.</summary>
    public const string UseAsyncMapper = "implement IAsyncMapper, set the job's AsyncMapper, and await all work in MapAsync";

    /// <summary>The remedy for code that has no asynchronous interface.</summary>
    public const string Block = "wait with GetAwaiter().GetResult(), which is safe because each task has a thread of its own";

    /// <summary>Returns a factory that refuses such an implementation of the interface <typeparamref name="T"/>.</summary>
    /// <exception cref="NotSupportedException">The factory creates one that is declared in its own assembly.</exception>
    [return: NotNullIfNotNull(nameof(create))]
    public static Func<T>? Refuse<T>(Func<T>? create, string remedy)
        where T : class
    {
        if (create is null) return null;

        // Only a call shows which class a factory creates. A constructor may be costly, so a correct assembly gets no additional call.
        bool hasSuspect = TypesOf(create.Method.Module.Assembly).Any(static type => FindMethod<T>(type) is not null);
        if (hasSuspect) (CreateChecked() as IDisposable)?.Dispose();
        return CreateChecked;

        T CreateChecked()
        {
            T created = create();
            if (FindMethod<T>(created.GetType()) is not { } method) return created;
            throw new NotSupportedException(
                $"{TypeFacts.Name(created.GetType())}.{method} is async void, so its output after an await would be lost; {remedy}");
        }
    }

    private static string? FindMethod<T>(Type type)
    {
        if (type.IsInterface || !typeof(T).IsAssignableFrom(type)) return null;

        // The interfaces are variant, so the class may implement one with other type arguments than T has.
        IEnumerable<string> names =
            from contract in type.GetInterfaces()
            where contract.HasSameMetadataDefinitionAs(typeof(T))
            from method in type.GetInterfaceMap(contract).TargetMethods
            where method?.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false) == true
            select method.Name.Split('.')[^1];
        return names.FirstOrDefault();
    }

    private static IEnumerable<Type> TypesOf(Assembly assembly)
    {
        try
        {
            return assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException e)
        {
            return e.Types.OfType<Type>();
        }
    }
}
