using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace OrleansKv.Client.Api.Routing;

/// <summary>Walks the parameters of a query string in order.</summary>
internal ref struct QueryReader
{
    private ReadOnlySpan<char> _rest;
    private int _seen;

    /// <param name="query">The query with its leading <c>?</c>, or empty.</param>
    public QueryReader(ReadOnlySpan<char> query) => _rest = query.StartsWith('?') ? query[1..] : query;

    /// <summary>The present parameter's name, decoded.</summary>
    public ReadOnlySpan<char> Name { get; private set; }

    /// <summary>The present parameter's value, still percent-encoded; empty when it has none.</summary>
    public ReadOnlySpan<char> Value { get; private set; }

    /// <summary>True if a query has no parameter, also if it is only a <c>?</c>.</summary>
    public static bool IsEmpty(string? query) => !new QueryReader(query).Read();

    /// <summary>Decodes the present value. Unlike in a path, a plus is a space, and <c>/</c> and <c>?</c> need no encoding.</summary>
    public readonly bool TryDecodeValue([NotNullWhen(true)] out string? value, [NotNullWhen(false)] out string? problem)
    {
        var segment = Value.ContainsAny('+', '/', '?')
            ? new StringBuilder().Append(Value).Replace("+", "%20").Replace("/", "%2F").Replace("?", "%3F").ToString()
            : Value;
        return PercentEncoding.TryDecode(segment, out value, out problem);
    }

    /// <summary>Decodes the present value, which must be well-formed.</summary>
    public readonly string DecodeValue() => TryDecodeValue(out var value, out var reason)
        ? value
        : throw new BadInputException($"The value of the query parameter '{Name}' {reason}.");

    /// <summary>Goes to the next parameter, which must be a known one and not a repeat, unless it may be; false at the end.</summary>
    public bool Read(string[] known, string? repeatable = null)
    {
        if (!Read()) return false;
        var index = Array.IndexOf(known, Name.ToString());
        if (index < 0)
            throw new BadInputException($"The query parameter '{Name}' is not known here; known are: {string.Join(", ", known)}.");
        if ((_seen & (1 << index)) != 0) throw new BadInputException($"The query parameter '{Name}' is given more than once.");
        if (known[index] != repeatable) _seen |= 1 << index;
        return true;
    }

    /// <summary>Goes to the next parameter; false at the end.</summary>
    public bool Read()
    {
        while (!_rest.IsEmpty)
        {
            var end = _rest.IndexOf('&');
            var pair = end < 0 ? _rest : _rest[..end];
            _rest = end < 0 ? [] : _rest[(end + 1)..];
            if (pair.IsEmpty)
                continue;
            var equals = pair.IndexOf('=');
            Name = equals < 0 ? pair : pair[..equals];
            if (Name.Contains('%'))
                Name = Uri.UnescapeDataString(Name);
            Value = equals < 0 ? [] : pair[(equals + 1)..];
            return true;
        }
        return false;
    }
}
