using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.Storage.Files;

namespace OrleansKv.Silo.Tables;

/// <summary>
/// What silos of one machine share in a directory: the table of which silos there are, and that of the reminders. They belong to none of them, so that any silo may end without taking them along.
/// </summary>
internal sealed class SiloTables
{
    private readonly string _directory;

    /// <param name="directory">The directory's path; it is made when it is not there.</param>
    /// <exception cref="IOException">It cannot be made.</exception>
    public SiloTables(string directory)
    {
        _directory = directory;
        try
        {
            DurableFiles.CreateDirectory(directory, isPrivate: true);
        }
        catch (UnauthorizedAccessException exception)
        {
            throw new IOException($"The directory {directory} for the tables of this machine's silos cannot be made: {exception.Message}", exception);
        }
        Access = new TableAccess(directory);
    }

    /// <summary>The directory of a cluster that names none: this user's own, so that nobody else can end its silos.</summary>
    public static string DirectoryOf(string clusterId, int port)
    {
        var user = Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify);
        var cluster = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{clusterId}:{port}"))))[..16];
        return Path.Combine(user, "orleanskv", cluster);
    }

    /// <summary>The silo's way to the tables.</summary>
    public TableAccess Access { get; }

    /// <summary>Has a silo use the tables.</summary>
    public void AddTo(ISiloBuilder silo)
    {
        silo.Services.AddSingleton<IMembershipTable>(new MembershipTable(File("silos.json", MembershipRows.None, TablesJson.Default.MembershipRows)));
        silo.Services.AddSingleton<IReminderTable>(new ReminderTable(File("reminders.json", ReminderRows.None, TablesJson.Default.ReminderRows)));
        silo.AddReminders();
    }

    private SharedFile<T> File<T>(string name, T empty, JsonTypeInfo<T> type) where T : class =>
        new(Path.Combine(_directory, name), empty, type, Access);
}
