using System.Buffers.Text;
using System.ComponentModel;
using System.Text;

namespace Quorleans.MapReduce.Applications;

/// <summary>Lists the files that each word is in, as the lab's indexer does: <c>word number file,file,…</c>, the files in order.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InvertedIndex : IMapReduceApplication
{
    /// <inheritdoc/>
    public IReadOnlyList<JobDefinition> Define(JobArguments arguments)
    {
        bool fullPaths = arguments.Flag("paths");
        return
        [
            JobDefinition.Create("index", () => new Mapper(fullPaths), static () => new Reducer()) with
            {
                Input = RecordFormats.TextBlocks,
                InvalidText = InvalidText.Refuse,
                NeedsReducersBecause = "its reducer collects the files of each word",
                Combiner = static () => new Combiner(),
                InputProblem = arguments.Find("paths") is null ? static (_, files) => SameNames(files) : null,
            },
        ];
    }

    private static string? SameNames(IReadOnlyList<string> files) =>
        files.GroupBy(static file => Path.GetFileName(file), StringComparer.Ordinal)
            .FirstOrDefault(static same => same.Count() > 1) is { } two
            ? $"the inputs {string.Join(" and ", two.Take(2))} have the same name, so the index would count them as one file; "
                + "add --arg paths=true to tell them apart, or --arg paths=false to merge them"
            : null;

    private sealed class Mapper(bool fullPaths) : IUtf8Mapper
    {
        private readonly HashSet<byte[]> _seen = new(ByteArrayComparer.Instance);
        private string _path = "";
        private byte[] _document = [];

        public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
        {
            if (!ReferenceEquals(_path, context.InputPath))
            {
                _path = context.InputPath;
                _document = Encoding.UTF8.GetBytes(fullPaths ? _path : Path.GetFileName(_path));
                _seen.Clear();
            }

            var seen = _seen.GetAlternateLookup<ReadOnlySpan<byte>>();
            foreach (ReadOnlySpan<byte> word in new LetterTokens(ComposedText.Of(context.Unescape(record))))
            {
                if (!seen.Contains(word) && seen.Add(word)) context.Emit(word, _document);
                if (_seen.Count == MostRemembered) _seen.Clear();
            }
        }

        // Bounds the memory. Values that are emitted twice are merged later.
        private const int MostRemembered = 1 << 18;
    }

    private sealed class Combiner : IUtf8Combiner
    {
        public void Combine(ReadOnlySpan<byte> key, IUtf8Values values, IUtf8CombineOutput output)
        {
            foreach (byte[] document in Distinct(values)) output.Emit(document);
        }
    }

    private sealed class Reducer : IUtf8Reducer
    {
        public void Reduce(ReadOnlySpan<byte> key, IUtf8Values values, IUtf8ReduceContext context)
        {
            SortedSet<byte[]> documents = Distinct(values);
            using MemoryStream line = new();
            Span<byte> number = stackalloc byte[11];
            Utf8Formatter.TryFormat(documents.Count, number, out int length);
            line.Write(number[..length]);
            byte separator = (byte)' ';
            foreach (byte[] document in documents)
            {
                line.WriteByte(separator);
                line.Write(document);
                separator = (byte)',';
            }

            context.Write(key, line.GetBuffer().AsSpan(0, (int)line.Length));
        }
    }

    private static SortedSet<byte[]> Distinct(IUtf8Values values)
    {
        SortedSet<byte[]> documents = new(ByteArrayComparer.Instance);
        while (values.MoveNext()) documents.Add(values.Current.ToArray());
        return documents;
    }
}
