namespace OrleansKv.Tool;

/// <summary><c>kv completion</c>: a script with which a shell completes commands. It asks <c>kv</c> itself what may follow.</summary>
internal static class CompletionCommand
{
    private const string Bash = """
        # Completes kv in bash: add `source <(kv completion bash)` to ~/.bashrc.
        _kv() {
          local line=${COMP_LINE:0:COMP_POINT} words word
          line=${line#*"${COMP_WORDS[0]}"}
          line=${line# }
          words=$("${COMP_WORDS[0]}" "[suggest:${#line}]" "$line" 2>/dev/null)
          word=${line##* }
          mapfile -t COMPREPLY < <(compgen -W "${words,,}" -X '/*' -- "$word")
          # Bash replaces only what follows an equals sign.
          [[ $word != *=* || $word == "${COMP_WORDS[COMP_CWORD]}" ]] || COMPREPLY=("${COMPREPLY[@]#*=}")
        }
        complete -o default -F _kv kv

        """;

    private const string PowerShell = """
        # Completes kv in PowerShell: add `kv completion pwsh | Out-String | Invoke-Expression` to $PROFILE.
        Register-ArgumentCompleter -Native -CommandName kv -ScriptBlock {
            param($word, $command, $position)
            $line = $command.ToString().PadRight($position).Substring(0, $position) -replace '^\S+ ?', ''
            kv "[suggest:$($line.Length)]" "$line" | ForEach-Object ToLowerInvariant | Where-Object { $_ -like "$word*" -and $_ -notlike '/*' } | ForEach-Object {
                [System.Management.Automation.CompletionResult]::new($_, $_, 'ParameterValue', $_)
            }
        }

        """;

    /// <summary>Makes the command; the script goes to <paramref name="output"/>.</summary>
    public static Command Create(TextWriter output) => new("completion", "Prints a script with which a shell completes the commands.")
    {
        Shell("bash", Bash, output),
        Shell("pwsh", PowerShell, output),
    };

    private static Command Shell(string name, string script, TextWriter output)
    {
        var command = new Command(name, $"Prints the script for {(name == "pwsh" ? "PowerShell" : name)}.");
        command.SetAction(_ => output.Write(script));
        return command;
    }
}
