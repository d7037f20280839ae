using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Partitions;

namespace OrleansKv.Simulation.Checks;

/// <summary>Each key is written once. So it is missing, then has its value, and is then missing for good.</summary>
internal sealed class PagesAreTrue : ICheck
{
    public string Name => "pages-are-true";

    public string Promise =>
        "A page of a partition is in order, has each lasting key of its interval, no deleted one, and no part of a transaction or append.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        history.Partitions.Pages.GroupBy(static page => page.Bucket).SelectMany(pages =>
        {
            var model = new Model(history, pages.Key);
            return pages.SelectMany(page => model.Judge(page).Select(problem =>
                (page.End, $"a page of {page.Bucket} with {page.Keys} {problem}".Replace('\0', '+'))));
        });

    private sealed class KeyLife(PartitionWrite? write, string? value)
    {
        /// <summary>Null for an entry of which only the number is known.</summary>
        public PartitionWrite? Write => write;

        public string? Value => value;

        /// <summary>By then it had been written.</summary>
        public TimeSpan WrittenBy { get; set; } = write?.End ?? TimeSpan.MaxValue;

        /// <summary>By then a page had shown it deleted.</summary>
        public TimeSpan GoneBy { get; set; } = TimeSpan.MaxValue;
    }

    private sealed class Model
    {
        private readonly Dictionary<string, KeyLife> _keys = [];
        private readonly List<PartitionRemoval> _removals;
        private readonly HashSet<string> _twins;
        private readonly bool _isLinearizable;

        public Model(History history, string bucket)
        {
            _isLinearizable = bucket == PartitionHistory.Linearizable;
            _removals = history.Partitions.Removals.FindAll(removal => removal.Bucket == bucket);
            // A put that was minted twice may have a version that a delete did not find.
            _twins = [.. history.Minted.Where(version => version.Key.Bucket == bucket && !version.Version.Content.IsTombstone)
                .CountBy(static version => version.Key.Key).Where(static key => key.Value > 1).Select(static key => key.Key)];
            foreach (var write in history.Partitions.Writes.Where(write => write.Bucket == bucket))
                foreach (var (key, value) in (write.Keys ?? []).Zip(write.Values)) _keys[key] = new(write, value);
            var numbered = history.Partitions.Numbered().Where(each => each.Append.Bucket == bucket).ToList();
            foreach (var (append, first) in numbered)
            {
                foreach (var (i, value) in append.Values.Index())
                    _keys[PartitionNames.EntryOf(append.Prefix, first + i)] = new(append, value);
            }

            foreach (var (append, first) in numbered) NoteEntriesUpTo(append.Prefix, first, append.End);
        }

        public IEnumerable<string> Judge(SeenPage page)
        {
            var shown = page.Rows.ConvertAll(static row => row.Key);
            if (!shown.SequenceEqual(shown.Distinct().Where(page.Keys.Contains).Order(page.Keys.Order())))
                yield return $"has {string.Join(' ', shown)}";
            foreach (var (key, value) in page.Rows)
            {
                var prefix = key[..(key.IndexOf(PartitionHistory.Separator, StringComparison.Ordinal) + 1)];
                NoteEntriesUpTo(prefix, PartitionNames.NumberOf(key, prefix), page.End);
                if (ObjectionTo(page, key, value) is { } objection) yield return $"has {key}, {objection}";
                else if (_isLinearizable && _keys[key].WrittenBy > page.End) _keys[key].WrittenBy = page.End;
            }

            var writes = shown.Select(key => _keys.GetValueOrDefault(key)?.Write).OfType<PartitionWrite>().ToHashSet();
            foreach (var (key, life) in _keys.Where(each => page.Keys.Contains(each.Key) && !shown.Contains(each.Key)))
            {
                var wasWritten = life.WrittenBy < page.Start || (life.Write is not null && writes.Contains(life.Write))
                    || shown.Exists(later => IsLaterEntry(later, key));
                if (!wasWritten) continue;
                if (!RemovalsOf(key).Any(removal => removal.MayHaveHappenedBy(page.End) && !(removal.End < life.Write?.Start)))
                    yield return $"lacks {key}";
                else if (_isLinearizable && life.GoneBy > page.End) life.GoneBy = page.End;
            }
        }

        private static bool IsLaterEntry(string later, string key) =>
            later.Length == key.Length && key.Length > PartitionNames.Digits && key[..^PartitionNames.Digits] is var prefix
            && PartitionNames.NumberOf(key, prefix) is > 0 and var number && PartitionNames.NumberOf(later, prefix) > number;

        private string? ObjectionTo(SeenPage page, string key, string? value) =>
            !_keys.TryGetValue(key, out var life) || life.Write?.MayHaveHappenedBy(page.End) == false ? "which nobody has written"
            : value is not null && value != life.Value ? $"with {value} and not {life.Value}"
            : life.GoneBy < page.Start ? "which an earlier page showed deleted"
            : !_twins.Contains(key) && RemovalsOf(key).Any(removal => removal.Start > life.WrittenBy && removal.End < page.Start)
                ? "which was deleted"
            : null;

        private IEnumerable<PartitionRemoval> RemovalsOf(string key) => _removals.Where(removal => removal.Keys.Contains(key));

        /// <summary>Numbers have no gaps, so an entry proves all those before it.</summary>
        private void NoteEntriesUpTo(string prefix, long last, TimeSpan by)
        {
            for (var number = last; number > 0; number--)
            {
                var key = PartitionNames.EntryOf(prefix, number);
                var life = _keys[key] = _keys.GetValueOrDefault(key) ?? new(null, null);
                if (life.WrittenBy > by) life.WrittenBy = by;
            }
        }
    }
}
