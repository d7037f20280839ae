using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using OrleansKv.Client.Telemetry;
using static System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace OrleansKv.Client.Hosting;

/// <summary>Joins functions of the form <c>options => options with { ... }</c> to .NET's options, in the order of registration.</summary>
internal static class RecordOptions<[DynamicallyAccessedMembers(PublicParameterlessConstructor | NonPublicFields)] T> where T : class, new()
{
    /// <summary>Sets what the options start from, ahead of all other steps.</summary>
    public static void SetDefaults(IServiceCollection services, string name, T defaults)
    {
        foreach (var former in services.Where(service => KnownOf(service)?.Name == name).ToList()) services.Remove(former);
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<T>>(new Known(name, defaults)));
    }

    /// <summary>Adds a function. If its input is known already, it runs at once, so that a bad value throws where it is set.</summary>
    public static void Add(IServiceCollection services, string name, Func<T, T>? configure, Action<T> check)
    {
        if (configure is null) return;
        if (services.Any(static service => service.ServiceType == typeof(IConfigureOptions<T>) && KnownOf(service) is null))
        {
            services.Configure<T>(name, options => Copy(configure(options), options));
            return;
        }
        var result = new T();
        Copy(services.Select(KnownOf).FirstOrDefault(known => known?.Name == name)?.Value, result);
        Copy(configure(result), result);
        check(result);
        SetDefaults(services, name, result);
    }

    /// <summary>Checks the final options when the host starts. The check throws <see cref="ArgumentException"/>.</summary>
    public static void Validate(IServiceCollection services, string name, Action<IServiceProvider, T> check)
    {
        services.AddOptions<T>(name).ValidateOnStart();
        services.AddSingleton<IValidateOptions<T>>(provider => new Validation(name, options => check(provider, options)));
    }

    /// <summary>The final options. An application may have registered its own <see cref="IOptions{T}"/>.</summary>
    public static T Get(IServiceProvider provider, string name) => name.Length == 0
        ? provider.GetRequiredService<IOptions<T>>().Value
        : provider.GetRequiredService<IOptionsMonitor<T>>().Get(name);

    /// <summary>Whether the application uses .NET's options for this type, under any name.</summary>
    public static bool IsConfigured(IServiceProvider provider) =>
        provider.GetServices<IConfigureOptions<T>>().Any(static step => step is not Known);

    /// <summary>Warns if the application configures the unnamed options, where only named ones are read.</summary>
    public static void WarnOfUnnamed(IServiceProvider provider, string name, ILogger logger)
    {
        var steps = provider.GetServices<IConfigureOptions<T>>().ToList();
        if (steps.Exists(static step => step is Known { Name: "" })) return;
        if (steps.Exists(static step => step is ConfigureNamedOptions<T> { Name: "" })
            || provider.GetServices<IOptionsChangeTokenSource<T>>().Any(static source => source.Name is ""))
            logger.UnnamedOptions(typeof(T).Name, name);
    }

    private static Known? KnownOf(ServiceDescriptor service) => service.IsKeyedService ? null : service.ImplementationInstance as Known;

    private static void Copy(T? from, T to)
    {
        if (from is null) return;
        foreach (var field in typeof(T).GetFields(BindingFlags.Instance | BindingFlags.NonPublic)) field.SetValue(to, field.GetValue(from));
    }

    private sealed class Known(string name, T value) : ConfigureNamedOptions<T>(name, options => Copy(value, options))
    {
        public T Value { get; } = value;
    }

    private sealed class Validation(string checkedName, Action<T> check) : IValidateOptions<T>
    {
        public ValidateOptionsResult Validate(string? name, T options)
        {
            if (name != checkedName) return ValidateOptionsResult.Skip;
            try
            {
                check(options);
                return ValidateOptionsResult.Success;
            }
            catch (ArgumentException exception)
            {
                return ValidateOptionsResult.Fail(name.Length == 0 ? exception.Message : $"Options '{name}': {exception.Message}");
            }
        }
    }
}
