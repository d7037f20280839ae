using System.Diagnostics;

namespace OrleansKv.Redis.Differential;

/// <summary>Debian's redis-server 7.0. Its hashes and sorted sets keep the small encoding, whose order is defined.</summary>
public sealed class ReferenceServer : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-redis-");
    private readonly int _port = TestPorts.Free();
    private readonly Process _process;

    public ReferenceServer()
    {
        _process = new ChildProgram(
            "redis-server", "--bind", "127.0.0.1", "--port", $"{_port}", "--save", "", "--dir", _directory.FullName,
            "--hash-max-listpack-value", "100000", "--hash-max-listpack-entries", "100000",
            "--zset-max-listpack-value", "100000", "--zset-max-listpack-entries", "100000")
        {
            Environment = { ["LC_ALL"] = "C" },
        }.Start(pipeError: false);
        for (var log = ""; !log.Contains("Ready to accept connections");)
            log += _process.StandardOutput.ReadLine() ?? throw new InvalidOperationException($"redis-server ended: {log}");
    }

    internal Pipeline Connect()
    {
        var pipeline = new Pipeline(_port);
        Assert.Contains("redis_version:7.0.", pipeline.Call("INFO", "server").Text);
        return pipeline;
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _directory.Delete(recursive: true);
    }
}
