using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Serialization.TypeSystem;
using Orleans.Storage;
using Quorleans.Clerk;
using Quorleans.Providers.Shapes;
using Quorleans.Providers.States;

namespace Quorleans.Providers.Tests.Shapes;

/// <summary>The builds of one application in a store. Their silos have providers, but do not run.</summary>
internal sealed class Builds(IClerk clerk) : IDisposable
{
    // All builds have one assembly name. A type that a build lacks is looked up in the first assembly of that name, so that one is empty.
    private static readonly Lazy<Assembly> First = new(static () => Compiler.Load(""));
    private readonly List<Build> _all = [];

    public StateScope Scope { get; } = new(Guid.NewGuid().ToString("N"), "");

    /// <summary>Whether the next builds have strict classes.</summary>
    public bool IsStrict { get; set; }

    /// <summary>Whether Orleans allows their types, as if they had generated serializers.</summary>
    public bool AllowsAllTypes { get; set; } = true;

    /// <summary>Compiles a build with the state S of the grain type <c>s</c>.</summary>
    /// <param name="classes">Its classes.</param>
    /// <param name="steps">Statements that change the variable <c>s</c>. A write follows each.</param>
    public Build Compile(string classes, params string[] steps) => Add(Load(classes, steps));

    /// <summary>Compiles a build, and records it as a starting silo does.</summary>
    public Task<Build> DeployAsync(string classes, params string[] steps) => DeployAsync(Load(classes, steps));

    public async Task<Build> DeployAsync(Assembly assembly)
    {
        Build build = Add(assembly);
        await build.Services.GetRequiredKeyedService<ShapeRecorder>("Default").StartAsync(default);
        return build;
    }

    public void Dispose() => _all.ForEach(static build => build.Dispose());

    private static Assembly Load(string classes, string[] steps)
    {
        _ = First.Value;
        return LoadClasses(classes, steps);
    }

    private static Assembly LoadClasses(string classes, string[] steps) => Compiler.Load($$"""
        {{classes}}
        class SGrain : Grain<S>, IGrainWithIntegerKey;
        class Steps
        {
            public static Func<S, S>[] All = [{{string.Join(',', steps.Select(static step => $"s => {{ {step}; return s; }}"))}}];
        }
        """);

    private Build Add(Assembly assembly)
    {
        _all.Add(new Build(clerk, Scope, assembly, IsStrict, AllowsAllTypes));
        return _all[^1];
    }
}

/// <summary>One of the <see cref="Builds"/>.</summary>
internal sealed class Build : TypeResolver, ILoggerProvider, ILogger
{
    private static readonly JsonSerializerOptions Shown = new() { IncludeFields = true, ReferenceHandler = ReferenceHandler.IgnoreCycles };
    private readonly Assembly _assembly;
    private readonly IHost _host;

    public Build(IClerk clerk, StateScope scope, Assembly assembly, bool isStrict = false, bool allowsAllTypes = true)
    {
        _assembly = assembly;
        _host = new HostBuilder().UseOrleans(silo =>
        {
            silo.UseLocalhostClustering(serviceId: scope.ServiceId).AddQuorleansGrainStorageAsDefault()
                .Configure<OrleansJsonSerializerOptions>(json => json.AllowAllTypes = allowsAllTypes);
            silo.Services.AddSingleton(clerk).AddSingleton<TypeResolver>(this).AddSingleton<ILoggerProvider>(this);
            silo.Services.PostConfigure<GrainTypeOptions>(grains =>
            {
                grains.Classes.Clear();
                grains.Classes.UnionWith(assembly.GetTypes().Where(typeof(Grain).IsAssignableFrom));
            });
            silo.AddLogStorageBasedLogConsistencyProvider("Log").AddStateStorageBasedLogConsistencyProvider("Snapshot");
            if (isStrict) silo.UseQuorleansStrictClasses();
            if (Index is { } index) silo.AddQuorleansIndex(index);
        }).Build();
        Storage = Services.GetRequiredKeyedService<IGrainStorage>("Default");
    }

    public IServiceProvider Services => _host.Services;

    public IGrainStorage Storage { get; set; }

    public GrainIndex? Index => (GrainIndex?)TypeOf("S").GetField("Index")?.GetValue(null);

    /// <summary>The messages about classes.</summary>
    public ConcurrentQueue<string> Messages { get; } = [];

    public Type TypeOf(string name) => _assembly.GetType(name, throwOnError: true)!;

    /// <summary>Reads the state, runs the steps, and returns it as JSON without quotes.</summary>
    public async Task<string> RunAsync(string key = "1") =>
        Show(await UseAsync("S", key, (Delegate[])TypeOf("Steps").GetField("All")!.GetValue(null)!));

    public async Task<string> ReadAsync(string key = "1") => Show(await UseAsync("S", key));

    public Task<object?> UseAsync(string type, string key, params Delegate[] steps) =>
        (Task<object?>)new Func<GrainId, Delegate[], Task>(ActivateAsync<object>).Method.GetGenericMethodDefinition()
            .MakeGenericMethod(TypeOf(type)).Invoke(this, [GrainId.Create("s", key), steps])!;

    public Task<ClassReport> CheckAsync() =>
        new ClassCheck(Services, _ => [RangeReaders.Of(Services.GetRequiredService<IClerk>())]).RunAsync(default);

    /// <summary>Accepts the classes of one namespace into a file, and returns its text.</summary>
    public string Accept(string? file, string? space = null) => ClassCatalog.Compare(
        Services, Array.FindAll(_assembly.GetTypes(), type => type.Namespace == space), "classes.txt", file, accepts: true) ?? file!;

    /// <summary>Compares the classes with a file, and returns the warnings.</summary>
    public string Verify(string? file)
    {
        using StringWriter warnings = new();
        ClassCatalog.Compare(Services, _assembly.GetTypes(), "classes.txt", file, accepts: false, warnings);
        return warnings.ToString();
    }

    public override Type ResolveType(string name) => TryResolveType(name, out Type type) ? type : throw new TypeLoadException(name);

    public override bool TryResolveType(string name, out Type type) =>
        (type = Type.GetType(name, one => one.Name == Compiler.Name ? _assembly : Assembly.Load(one), null)!) is not null;

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<T>(LogLevel logLevel, EventId eventId, T state, Exception? exception, Func<T, Exception?, string> formatter)
    {
        if (eventId.Id is >= 9670 and < 9700) Messages.Enqueue($"{logLevel}: {formatter(state, exception)}");
    }

    public void Dispose() => _host.Dispose();

    private static string Show(object? state) => JsonSerializer.Serialize(state, Shown).Replace("\"", "", StringComparison.Ordinal);

    private async Task<object?> ActivateAsync<T>(GrainId grain, Delegate[] steps)
    {
        GrainState<T> state = new();
        await Storage.ReadStateAsync("state", grain, state);
        foreach (Delegate step in steps)
        {
            // Orleans' journals make a new holder for each write, too.
            state = new() { State = (T?)step.DynamicInvoke(state.State), ETag = state.ETag };
            await (state.State is null ? Storage.ClearStateAsync("state", grain, state) : Storage.WriteStateAsync("state", grain, state));
        }

        return state.State;
    }
}
