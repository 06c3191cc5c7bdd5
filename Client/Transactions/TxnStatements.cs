using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Quorleans.Clerk;
using Quorleans.Client.Interactive;
using Quorleans.KeyValue;

namespace Quorleans.Client.Transactions;

/// <summary>
/// Reads the statements of a transaction. Words are separated and quoted as in the console.
/// <code>
/// if KEY exists | KEY missing | KEY version =|!=|&lt;|&gt; N | KEY value =|!=|&lt;|&gt; VALUE
/// then, else: an operation of <see cref="OperationTable"/>, such as put KEY VALUE
/// </code>
/// </summary>
/// <param name="warn">Receives the warnings about ambiguous quoting.</param>
internal sealed class TxnStatements(Action<string> warn)
{
    private const int LineBytesMax = 4 * 1024 * 1024;
    private const string Comparisons = "KEY exists, KEY missing, KEY version =|!=|<|> N, KEY value =|!=|<|> VALUE";

    private readonly List<TransactionCompare> _compares = [];
    private readonly List<TransactionStep> _then = [];
    private readonly List<TransactionStep> _else = [];

    /// <summary>The transaction.</summary>
    public Txn Build() => Txn.If([.. _compares]).Then([.. _then]).Else([.. _else]);

    /// <summary>Adds a comparison, without the word <c>if</c>.</summary>
    /// <exception cref="ClientException">The text is not a comparison.</exception>
    public void AddIf(string statement) => _compares.Add(ParseCompare(statement, Words(statement)));

    /// <summary>Adds an operation, without the word <c>then</c>.</summary>
    /// <exception cref="ClientException">The text is not an operation.</exception>
    public void AddThen(string statement) => _then.Add(ParseStep(statement, Words(statement)));

    /// <summary>Adds an operation, without the word <c>else</c>.</summary>
    /// <exception cref="ClientException">The text is not an operation.</exception>
    public void AddElse(string statement) => _else.Add(ParseStep(statement, Words(statement)));

    /// <summary>Adds the statements of a file, one in a line, each after the word <c>if</c>, <c>then</c> or <c>else</c>.</summary>
    /// <param name="input">The file.</param>
    /// <param name="name">Its name in error messages.</param>
    /// <param name="cancellationToken">Cancels the reading.</param>
    /// <exception cref="ClientException">A line is not a statement.</exception>
    public async Task AddLinesAsync(Stream input, string name, CancellationToken cancellationToken)
    {
        int number = 0;
        await foreach (byte[] bytes in ScriptLines.ReadAsync(input, name, LineBytesMax, cancellationToken))
        {
            number++;
            try
            {
                if (!Utf8.IsValid(bytes)) throw ClientException.Usage($"not valid UTF-8: {TextEscaper.Quote(bytes)}");
                AddLine(Encoding.UTF8.GetString(bytes));
            }
            catch (ClientException e)
            {
                throw ClientException.Usage($"{name}, line {number}: {e.Message}");
            }
        }
    }

    private void AddLine(string line)
    {
        List<string> words = Words(line);
        if (words.Count == 0) return;
        string[] statement = [.. words.Skip(1)];
        switch (words[0])
        {
            case "if": _compares.Add(ParseCompare(line.Trim(), statement)); break;
            case "then": _then.Add(ParseStep(line.Trim(), statement)); break;
            case "else": _else.Add(ParseStep(line.Trim(), statement)); break;
            default: throw ClientException.Usage($"a statement begins with if, then or else, not with '{words[0]}'");
        }
    }

    private static TransactionCompare ParseCompare(string statement, IReadOnlyList<string> words)
    {
        switch (words)
        {
            case [_, "exists"]:
                return When.Version(Bytes(words[0]), CompareOperator.NotEqual, 0);
            case [_, "missing"]:
                return When.Version(Bytes(words[0]), CompareOperator.Equal, 0);
            case [_, "version", _, _] when ParseOperator(words[2]) is { } compare:
                if (!long.TryParse(words[3], NumberStyles.None, CultureInfo.InvariantCulture, out long version))
                    throw ClientException.Usage($"'{statement}': a version is a whole number from 0 (a missing key's); '{words[3]}' is not");
                return When.Version(Bytes(words[0]), compare, version);
            case [_, "value", _, _] when ParseOperator(words[2]) is { } compare:
                return When.Value(Bytes(words[0]), compare, Bytes(words[3]));
            default:
                throw ClientException.Usage($"'{statement}' is not a comparison; use one of: {Comparisons} (words with blanks in quotes)");
        }
    }

    private static TransactionStep ParseStep(string statement, IReadOnlyList<string> words) =>
        words.Count > 0 && Array.Find(OperationArguments.Steps, step => step.Command == words[0]) is { } info && OperationArguments.TryParse(info, words, out TransactionStep operation, out _)
            ? operation
            : throw ClientException.Usage($"'{statement}' is not an operation of a transaction; use one of: {OperationArguments.StepUsage} (words with blanks in quotes)");

    private static CompareOperator? ParseOperator(string word) => word switch
    {
        "=" or "==" => CompareOperator.Equal,
        "!=" => CompareOperator.NotEqual,
        "<" => CompareOperator.Less,
        ">" => CompareOperator.Greater,
        _ => null,
    };

    private List<string> Words(string statement)
    {
        if (!CommandLineSplitter.TryRead(statement, out List<Word> words, out string? problem))
            throw ClientException.Usage($"'{statement}': {problem}");
        foreach (Word word in words.Where(static word => word.IsAmbiguous)) warn($"{Usage.Spelling.Show(statement)}: {word.Warning}");
        return words.ConvertAll(static word => word.Text);
    }

    private static ReadOnlyMemory<byte> Bytes(string word) => ShellArguments.ToBytes(word);
}
