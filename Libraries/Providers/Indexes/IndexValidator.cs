using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Quorleans.Providers.Shapes;

namespace Quorleans.Providers.Indexes;

/// <summary>Checks the names in indexes and expiry rules before the silo starts. With a wrong name, an index would be empty.</summary>
internal sealed class IndexValidator(IServiceProvider services, ILogger<IndexValidator> logger) : IConfigurationValidator
{
    /// <inheritdoc/>
    public void ValidateConfiguration()
    {
        IndexRegistration[] all = [.. services.GetServices<IndexRegistration>().Distinct()];
        string[] providers = [.. services.GetServices<IndexedProvider>().Select(static provider => provider.Name).Distinct()];
        foreach (IndexRegistration one in all)
        {
            GrainIndex index = one.Index;
            GrainIndex[] ofState = [.. all.Where(other => other.Provider == one.Provider).Select(static other => other.Index)
                .Where(other => other.GrainType == index.GrainType && other.StateName == index.StateName)];
            if (!providers.Contains(one.Provider))
                throw Wrong(index, $"needs the Quorleans grain storage provider '{one.Provider}'. Add it, or name another one.");
            if (ofState.Count(other => other.Name == index.Name) > 1)
                throw Wrong(index, "is declared twice. Give one of them another name.");
            if (ofState.Length > IndexFunctions.MaxIndexes)
                throw Wrong(index, $"is one of {ofState.Length} indexes of this state. A state has at most {IndexFunctions.MaxIndexes}.");
            if (FindClass($"The {index}", index.GrainType) is not { } grain) continue;
            CheckState(one, grain);
            CheckWrappedState(one, grain);
        }

        IOptionsMonitor<QuorleansGrainStorageOptions> options =
            services.GetRequiredService<IOptionsMonitor<QuorleansGrainStorageOptions>>();
        foreach ((string provider, GrainIndex index) in all.Where(static one => one.Index.IsUnique))
        {
            // No provider of Orleans can list its states, so nothing can tell whether the old one still has a value.
            if (options.Get(provider).MigrateFrom is { } old) logger.LogUncopiedValues(index, old);
        }

        foreach (string provider in providers)
        {
            foreach (string type in options.Get(provider).ExpireAfterByGrainType.Keys.Where(static type => type.Length > 0))
                FindClass($"The option ExpireAfterByGrainType of the provider '{provider}'", GrainType.Create(type));
        }
    }

    private static OrleansConfigurationException Wrong(GrainIndex index, string problem) => new($"The {index} {problem}");

    // A grain may also create states at run time. So only a declared state of the index's class shows that a name is wrong.
    private static void CheckState(IndexRegistration registration, Type grain)
    {
        GrainIndex index = registration.Index;
        (string Name, string Provider, Type Class)[] states = [.. GrainClasses.StatesOf(grain)];
        (string Name, string Provider, Type Class)[] named =
            [.. states.Where(state => state.Name == index.StateName && state.Provider == registration.Provider)];
        if (named is [var found, ..] && found.Class != index.StateType)
            throw Wrong(index, $"is declared for {index.StateType}, but {grain.Name} stores a {found.Class} there.");
        if (named.Length == 0 && states.FirstOrDefault(state => state.Class == index.StateType) is { Name: not null } other)
        {
            throw Wrong(index, $"is registered with the provider '{registration.Provider}', but {grain.Name} calls that state "
                + $"'{other.Name}' and keeps it in the provider '{other.Provider}'. Use these names.");
        }
    }

    // Orleans stores a journal or a transactional state inside a record of its own class.
    private void CheckWrappedState(IndexRegistration registration, Type grain)
    {
        GrainIndex index = registration.Index;
        if (GrainClasses.StatesOf(grain).Any(state => state.Name == index.StateName && state.Provider == registration.Provider)) return;
        (string Name, string Provider, Type? Class)[] wrapped = [.. GrainClasses.WrappedOf(grain)];
        if (wrapped.Length == 0) return;

        string reason = $"{grain.Name} keeps its data in a journal or a transactional state, which Orleans stores inside its own record "
            + $"'{string.Join("', '", wrapped.Select(static state => state.Name))}'. Index a copy in an ordinary state instead.";
        bool namesRecord = wrapped.Any(state => state.Name == index.StateName && state.Provider == registration.Provider);
        if (!namesRecord) logger.LogStaysEmpty($"The {index}", reason);
        else if (!GrainClasses.IsOfOrleans(index.StateType)) throw Wrong(index, $"would make each write fail. {reason}");
    }

    // Another silo may host the type, so an unknown one is no error.
    private Type? FindClass(string subject, GrainType type)
    {
        if (GenericGrainType.TryParse(type, out GenericGrainType generic))
        {
            const string advice = "Each set of type arguments makes a grain type of its own. Name one as GetGrainId().Type shows it.";
            if (!generic.IsConstructed) logger.LogStaysEmpty(subject, $"'{type}' is a generic class. {advice}");
            return null;
        }

        GrainTypeResolver resolver = services.GetRequiredService<GrainTypeResolver>();
        Type? found = services.GetRequiredService<IOptions<GrainTypeOptions>>().Value.Classes
            .FirstOrDefault(grain => resolver.GetGrainType(grain) == type);
        if (found is null) logger.LogUnknownType(subject, type.ToString()!);
        return found;
    }
}
