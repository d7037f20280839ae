using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Logging;
using OrleansKv.AspNetCore.DataProtection;
using OrleansKv.Client;
using OrleansKv.Client.Hosting;
using OrleansKv.Client.Requests;

// Where AddDataProtection is, so that an application needs no further using.
namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Keeps the keys of ASP.NET Core's data protection in OrleansKv.</summary>
public static class KvDataProtectionExtensions
{
    /// <summary>
    /// Keeps the keys of data protection in a bucket, for all hosts of the application. Each key has a place of its own, so hosts that
    /// start at once lose none. The keys are as secret as what they protect: encrypt them, too, with one of the methods
    /// <c>ProtectKeysWith...</c>, where others can read the bucket.
    /// </summary>
    /// <param name="builder">What <c>AddDataProtection</c> returns.</param>
    /// <param name="bucket">A bucket for these keys alone: 1 to 64 of <c>A-Z a-z 0-9 . _ -</c>. It becomes a strong one, whose values never
    /// expire.</param>
    /// <param name="client">The name of the <see cref="IKvClient"/> to use, as <c>[FromKeyedServices]</c> has it; null: the one without a
    /// name.</param>
    /// <exception cref="ArgumentException">The bucket's name cannot be used.</exception>
    public static IDataProtectionBuilder PersistKeysToOrleansKv(
        this IDataProtectionBuilder builder, string bucket = "data-protection-keys", string? client = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(bucket);
        if (!RequestCheck.IsBucket(bucket))
            throw new ArgumentException($"The bucket is '{bucket}'; it must be 1 to 64 of A-Z a-z 0-9 . _ -", nameof(bucket));
        builder.Services.AddLogging();
        builder.Services.AddOptions<KeyManagementOptions>().Configure<IServiceProvider, ILogger<KvXmlRepository>>(
            (options, services, logger) =>
                options.XmlRepository = new KvXmlRepository(services.GetRequiredKeyedService<IKvClient>(client), bucket, logger));
        builder.Services.AddSingleton(services =>
        {
            var kv = services.GetRequiredKeyedService<IKvClient>(client);
            var keys = new KvXmlRepository(kv, bucket, services.GetRequiredService<ILogger<KvXmlRepository>>());
            return new FeatureCheck("Data protection", kv, keys.CheckAsync);
        });
        return builder;
    }
}
