using System.Data.Common;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Token = Quorleans.Sql.SqlText.Token;

namespace Quorleans.Sql;

/// <summary>
/// Prepares one statement of the CLI or an application. It gives constants and parameters the types that C# would compare, and refuses
/// a statement whose answer would still differ. The engine's plan shows the types, and the position of each constant.
/// </summary>
internal sealed partial class QueryCheck(GrainDatabase database, Action<string> warn)
{
    private const int MostRounds = 32;
    private const string Unplanned = "not implemented";
    private readonly HashSet<Token> _typed = [];
    private SqlText _text = null!;
    private OpenPivots? _pivots;
    private PlanNode[] _plan = [];
    private string _error = "", _message = "";

    /// <summary>The parameters that the prepared statement still has.</summary>
    public IEnumerable<Argument> Arguments =>
        _text.Tokens.Where(static token => token.Replacement is null).Select(static token => token.Argument).OfType<Argument>().Distinct();

    /// <summary>The columns that the statement may use, at all levels.</summary>
    public Column[] Columns { get; private set; } = [];

    /// <summary>The statement with the values of all parameters. It is only for planning.</summary>
    public string Planned => _text.Join(WithValue);

    /// <summary>Whether the statement has a plan, and only reads.</summary>
    public bool IsQuery =>
        _error == "" && _pivots is null && _text.Words is ["SELECT" or "FROM" or "WITH" or "(", ..] && !Names("returning");

    /// <summary>Whether a column, a constant or a parameter has integers of ten digits or more.</summary>
    public bool HasLongIntegers => Columns.Any(static column => column.HasLongIntegers) || LongInteger().IsMatch(Planned);

    /// <inheritdoc cref="SqlText.Names"/>
    public bool Names(string name) => _text.Names(name);

    /// <summary>Returns the statement to run.</summary>
    /// <exception cref="RefusedQueryException">Its answer would differ from that of C#.</exception>
    public string Prepare(string statement, params IReadOnlyList<DbParameter> parameters)
    {
        Argument.Assign(_text = new SqlText(statement), parameters);
        FindColumns();
        foreach (Token token in _text.Tokens)
        {
            if (token.Argument is { IsInline: true } value) token.Replacement = value.Write(Argument.InlineOf);
            if (token is { Argument: null, Written: ['@', _, ..] })
                warn($"{token.Written} is the absolute value of {token.Written[1..]}, because the query has no parameter of that name");
        }

        UseClocksIfNothingHasAZone();

        // An enum beside a number is an error without a plan, whereas nearly every type accepts a text.
        if (!database.Enums.IsEmpty && Arguments.Any(static argument => argument.IsInteger)) TypeConstants(WithNumbersAsText);
        if (TypeConstants(WithValue) || (CastEnumsToText() && TypeConstants(WithValue)))
        {
            CheckPlan();
            TryPlanWithNames(WithValue);
        }
        else if (NeedsCast().IsMatch(_message) && Columns.Any(column => column.IsUnordered && Names(column.Name)))
        {
            throw new RefusedQueryException($"{_message}; {WrongOrder.AdviceFor(Columns)}");
        }
        else if (MixesEnum().IsMatch(_message) || (NeedsCast().IsMatch(_message) && _typed.Any(IsEnumAsText)))
        {
            // A number that the enum lacks has become text, so the engine's message may not name the enum.
            throw new RefusedQueryException($"{_message}; use the name in quotes, or compare numbers, as in enum_number(x) >= 2");
        }
        else if (_error != Unplanned && _pivots is null)
        {
            // The statement is wrong, or it relies on the driver's conversion of a parameter.
            foreach (Token token in _text.Tokens) (token.Replacement, token.Alias) = (null, null);

            // If only its typed constants have made it fail, it would now order their enums by the alphabet.
            if (_typed.Count > 0 && !Arguments.Any(static argument => argument.IsInline) && Plan(WithValue)) CheckPlan();
        }

        return _text.Join(static token =>
            token.Replacement is { } sql ? $" {sql} " : token.Argument is { } bound ? $" ${bound.Name} " : token.Written);
    }

    /// <summary>Warns of a statement that has run although it had no plan.</summary>
    public void Succeeded()
    {
        if ((_error != "" || _pivots is { HasOmissions: true }) && _text.Words is not ["EXPLAIN", ..])
        {
            warn("a statement ran without the checks for rounding and order, because the engine could not plan it beforehand. "
                + "Its answer may differ from that of C#; give columns aliases, cast parameters, and give a PIVOT its IN");
        }
    }

    private static bool IsEnumAsText(Token typed) => typed.Replacement is ['\'', ..] && typed.Argument?.Parameter.Value is not byte[];

    private static string WithValue(Token token) =>
        (token.Replacement ?? token.Argument?.Write(Argument.LiteralOf)) is { } sql ? $" {sql} " : token.Written;

    private static string WithNumbersAsText(Token token) => token is { Replacement: null, Argument: { IsInteger: true } number }
        ? $" {number.Write(static value => string.Create(CultureInfo.InvariantCulture, $"'{Argument.NumberOf(value)}'"))} "
        : WithValue(token);

    [GeneratedRegex("^(COMPARE_.*|map_(extract.*|contains)|element_at|contains|(list|array)_(contains|has.*|position|indexof))$")]
    private static partial Regex Search();

    [GeneratedRegex("^Cannot (compare|mix|combine|deduce) .*VARCHAR")]
    private static partial Regex NeedsCast();

    [GeneratedRegex(@"^Cannot (compare|mix|combine|deduce) .*ENUM\(")]
    private static partial Regex MixesEnum();

    [GeneratedRegex("[0-9]{10}")]
    private static partial Regex LongInteger();

    private void FindColumns()
    {
        Table[] named = [.. database.Tables.Where(table => _text.Names(table.Name))];
        Column[] all = [.. (named.Length > 0 ? named : database.Tables).SelectMany(static table => table.Value.All.Append(table.Key))];

        // A star, a view or an alias may hide the name, so the others count if no named one is of their kind.
        Columns =
        [
            .. all.GroupBy(static column => (column.IsUnordered, column.Forms == Form.Json)).SelectMany(kind =>
                kind.Any(column => _text.Names(column.Name)) ? kind.Where(column => _text.Names(column.Name)) : kind),
        ];
    }

    // Parameters are not followed through joins and common table expressions. If no value in the statement has a zone, that is not
    // needed: a local time then means its clock reading everywhere.
    private void UseClocksIfNothingHasAZone()
    {
        Token[] local = Array.FindAll(_text.Tokens, static token => token.Argument is { IsLocalTime: true });
        if (local is [] || Columns.Any(column => column.IsUnordered && Names(column.Name))) return;
        if (!TryPlan(token => local.Contains(token) ? $" {token.Argument!.Write(LocalTimes.AsClock)} " : WithValue(token))) return;
        if (_plan.Any(LocalTimes.UsesInstant)) return;
        foreach (Token token in local.Where(_typed.Add)) token.Replacement = token.Argument!.Write(LocalTimes.AsClock);
    }

    private void CheckPlan()
    {
        HiddenRounding.Check(_plan, _text, Columns);
        new WrongOrder(_text, Columns, warn).Check(_plan);
    }

    // A statement may refer to a column by the name that it has as written.
    private bool TryPlan(Func<Token, string> form) => Plan(form) || TryPlanWithNames(form);

    // The columns are found by their tokens, so the engine has the last word on whether an alias may stand there.
    private bool TryPlanWithNames(Func<Token, string> form)
    {
        Token[] unnamed = Array.FindAll(_text.Tokens, static token => token.Alias is null);
        if (!ColumnNames.Keep(_text, database.Connection)) return false;
        if (Plan(form)) return true;
        foreach (Token token in unnamed) token.Alias = null;
        return Plan(form);
    }

    private bool Plan(Func<Token, string> form)
    {
        string text = _text.Join(token => _pivots?.Write(token, form(token)) ?? form(token));
        object? json = database.Connection.Run($"select json_serialize_plan({Engine.Text(text)})::varchar");
        using JsonDocument document = Query.ParseTree((string)json!);
        PlanNode root = new(document.RootElement.Clone());
        (_plan, _error, _message) = ([.. root["plans"].All()], root["error_type"].Text, root["error_message"].Text);
        if (_error == "") return true;
        if (_pivots is not null) return _pivots.TryOmit(_message) && Plan(form);
        if (_error == Unplanned && new OpenPivots(_text) is { Exist: true } found) _pivots = found;
        return _pivots is not null && Plan(form);
    }

    /// <returns>Whether the statement has a plan.</returns>
    private bool TypeConstants(Func<Token, string> form)
    {
        // A typed constant changes the type of its expression, which may stand beside another constant.
        for (int round = 0; TryPlan(form) || (round > 0 && TryPlanWithCopies(form)); round++)
        {
            bool isChanged = false;
            foreach (PlanNode node in round < MostRounds ? _plan : []) isChanged |= TypeDaysOf(node) | TypeConstantsOf(node);
            if (!isChanged) return true;
        }

        return false;
    }

    // An expression of GROUP BY is in the plan once, but must stay equal to its copy in SELECT.
    private bool TryPlanWithCopies(Func<Token, string> form)
    {
        Token[] words = [.. _text.Tokens.Where(static token => !token.IsSpace)];
        foreach (IGrouping<(string, string), Token> copies in words.Skip(1).Zip(words)
            .GroupBy(static pair => (pair.First.Written, pair.Second.Written.ToUpperInvariant()), static pair => pair.First))
        {
            if (copies.FirstOrDefault(_typed.Contains) is { } typed)
                foreach (Token copy in copies.Where(_typed.Add)) copy.Replacement = typed.Replacement;
        }

        return TryPlan(form);
    }

    private bool TypeDaysOf(PlanNode node)
    {
        if (!Search().IsMatch(node.Kind)) return false;
        PlanNode[] operands = Array.ConvertAll(node.Operands, operand => operand.AsWritten(_text));
        bool areDays = DayComparisons.AreDays(operands);
        if (!areDays && !DayComparisons.MayBeDays(operands, Columns)) return false;
        bool isEqualityOfDays = areDays && WrongOrder.OrderedBy(node) is [];
        Token[] changed = [.. operands.SelectMany(ConstantsOf).Select(constant => _text.At(constant.Position)).OfType<Token>()
            .Where(token => DayComparisons.Adapt(token, isEqualityOfDays, warn))];
        _typed.UnionWith(changed);
        return changed.Length > 0;
    }

    private bool TypeConstantsOf(PlanNode node)
    {
        bool needsType = WrongOrder.OrderedBy(node).Length > 1 || WrongOrder.PassesOn(node), isChanged = false;
        bool isDifference = node.Kind is "-" or "age" or "date_diff" or "datediff" or "date_sub" or "datesub";
        if (LocalTimes.ReadsClockOfConstant(node)) UseClocksIn(node);
        if (!needsType && !isDifference && !Search().IsMatch(node.Kind)) return isChanged;
        PlanNode[] operands = Array.ConvertAll(node.Operands, operand => operand.AsWritten(_text));
        PlanNode[] types = Array.ConvertAll(operands, static operand => ItemOf(operand.Type));
        if (types.Where(static type => type["id"].Text == "ENUM").Select(FindEnum).Distinct().ToArray() is [{ } known])
        {
            foreach (PlanNode constant in operands.SelectMany(ConstantsOf))
                if (_text.At(constant.Position) is { } token) Replace(token, AsEnum(token, constant, known, needsType));
        }

        // C# compares a local time with a time without a zone by their clock readings.
        if (types.Any(static type => type["id"].Text is "TIMESTAMP" or "DATE")) UseClocksIn(operands);

        // A member of the type byte[] is Base64.
        if (operands.Any(static operand => !operand.IsConstant && operand.Type["id"].Text == "VARCHAR"))
        {
            foreach (Token? token in operands.Where(static one => one.IsConstant).Select(one => _text.At(one.Position)))
                if (token?.Argument?.Parameter.Value is byte[] bytes) Replace(token, Engine.Text(Convert.ToBase64String(bytes)));
        }

        return isChanged;

        void Replace(Token token, string? sql)
        {
            if (sql is not null && _typed.Add(token)) (token.Replacement, isChanged) = (sql, true);
        }

        void UseClocksIn(params PlanNode[] expressions)
        {
            foreach (PlanNode constant in expressions.SelectMany(static one => one.All()).Where(static one => one.IsConstant))
            {
                if (_text.At(constant.Position) is { Argument: { IsLocalTime: true } time } token)
                    Replace(token, time.Write(LocalTimes.AsClock));
            }
        }
    }

    // The item of a list, or the key of a map.
    private static PlanNode ItemOf(PlanNode type) => type["id"].Text switch
    {
        "LIST" => type["type_info"]["child_type"],
        "MAP" => type["type_info"]["child_type"]["type_info"]["child_types"].Items.First()["second"],
        _ => type,
    };

    private static string? AsEnum(Token token, PlanNode constant, EnumType type, bool needsType)
    {
        // Constants in macros and views have the positions of other texts.
        string text = constant["value"]["value"].Text;
        object?[] values = token.Argument?.Values ?? (token.Written == Engine.Text(text) || token.Written == text ? [text] : []);
        if (values is [] || values.Any(value => NumberOf(value) is null) || !values.Any(value => NumberOf(value) == type.Parse(text)))
            return null;

        // For equality, the name as text is right already.
        if (!needsType && token.Written != text && values.All(value => type.LabelOf(NumberOf(value)!.Value).Equals(value))) return null;
        return token.Argument?.Write(Literal) ?? Literal(text);

        decimal? NumberOf(object? value) => value is string name ? type.Parse(name) : Argument.NumberOf(value);

        string Literal(object? value) => type.LiteralOf(NumberOf(value)!.Value);
    }

    private EnumType? FindEnum(PlanNode type) => database.Enums.Find(type["type_info"]["values"].Items.Select(static label => label.Text));

    private IEnumerable<PlanNode> ConstantsOf(PlanNode operand) => operand.IsConstant ? [operand]
        : WrongOrder.PassesOn(operand) ? operand.Operands.SelectMany(item => ConstantsOf(item.AsWritten(_text)))
        : [];

    // The engine turns an enum into text for every function, but not for Priority[1:2] or Priority COLLATE NOCASE.
    private bool CastEnumsToText()
    {
        (Token[] tokens, bool isChanged) = ([.. _text.Tokens.Where(static token => !token.IsSpace)], false);
        for (int last = 0; last < tokens.Length - 1; last++)
        {
            string name = _text.Words[last];
            Column? column = Array.Find(Columns, one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
            if (_text.Words[last + 1] is not ("[" or "COLLATE") || column?.Texts.Enum is null) continue;
            int first = last;
            while (first > 1 && tokens[first - 1].Written == ".") first -= 2;
            tokens[first].Replacement = $"({tokens[first].Written}";
            tokens[last].Replacement = $"{tokens[last].Replacement ?? tokens[last].Written} || '')";
            isChanged = true;
        }

        return isChanged;
    }
}
