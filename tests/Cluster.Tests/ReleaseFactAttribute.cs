namespace OrleansKv.Cluster;

/// <summary>A test that builds an earlier release. It is skipped, with the reason, in a checkout that lacks the commit.</summary>
public sealed class ReleaseFactAttribute : FactAttribute
{
    public ReleaseFactAttribute(string commit)
    {
        // Through a shell, so that a missing git is an exit code too.
        using var git = new ChildProgram("sh", "-c", $"git cat-file -e {commit}") { Directory = ProcessCluster.Root }.Start();
        git.WaitForExit();
        if (git.ExitCode != 0) Skip = $"This checkout has no commit {commit}. In a shallow clone, 'git fetch --unshallow' gets it.";
    }
}
