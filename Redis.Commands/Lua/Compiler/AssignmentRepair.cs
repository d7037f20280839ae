namespace OrleansKv.Redis.Commands.Lua.Compiler;

/// <summary>
/// LuaCSharp 0.5.6 compiles <c>t[i], i = v, i + 1</c> and <c>p.next, p = q, q</c> wrongly: the first target sees the variable's new value.
/// So that target gets a copy of the variable. A copy does no harm where such tokens turn out to be no assignment.
/// </summary>
internal static class AssignmentRepair
{
    /// <summary>Any value has itself as this field. Only this instance of the string has that meaning, so data never does.</summary>
    public static readonly string CopyField = new("__copy_in_5_1");

    /// <summary>The indexes of the tokens that need the field.</summary>
    public static IEnumerable<int> VariablesToCopy(List<string> tokens)
    {
        var brackets = new Stack<int>();
        for (var i = 1; i + 3 < tokens.Count; i++)
        {
            if (tokens[i] == "[") brackets.Push(i);

            // Where the table and the key end, if an indexed expression ends here.
            int[] ends = tokens[i] == "]" && brackets.TryPop(out var open) ? [open - 1, i - 1] : tokens[i - 1] == "." ? [i - 2] : [];
            if (tokens[i + 1] != "," || tokens[i + 3] is not ("," or "=") || !LuaDialect.IsName(tokens[i + 2])) continue;
            foreach (var end in ends)
            {
                var last = end;
                while (last >= 0 && tokens[last] == ")") last--;
                if (last >= 0 && tokens[last] == tokens[i + 2]) yield return last;
            }
        }
    }
}
