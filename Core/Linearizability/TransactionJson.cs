using System.Text.Json;

namespace Quorleans.Linearizability;

/// <summary>Reads the parts of a transaction from a line of a history.</summary>
internal static class TransactionJson
{
    /// <summary>Reads <c>[{"key","value"}…]</c>, beginning at the reader's current token.</summary>
    public static void ReadCompares(ref Utf8JsonReader json, int line, List<TransactionCompare> compares)
    {
        Begin(ref json, line, "if");
        while (Next(ref json))
        {
            (_, string key, string? value, _, _) = ReadObject(ref json, line);
            compares.Add(new TransactionCompare(key, value));
        }
    }

    /// <summary>Reads <c>[{"op","key","value","output"}…]</c>, beginning at the reader's current token.</summary>
    public static void ReadSteps(ref Utf8JsonReader json, int line, List<TransactionStep> steps)
    {
        Begin(ref json, line, "then\" or \"else");
        while (Next(ref json))
        {
            (string op, string key, string? value, string? output, long number) = ReadObject(ref json, line);
            if (OperationModels.Find(op) is not { } kind || !IsStep(kind))
                throw new HistoryFormatException(line, $"there is no operation \"{op}\" in a txn; there are {string.Join(", ", StepNames())}");
            if (value is null && kind is OperationKind.Put or OperationKind.Append) throw new HistoryFormatException(line, $"a {op} in a txn has no \"value\"");
            steps.Add(new TransactionStep(kind, key, value ?? "", output) { Number = number });
        }
    }

    private static bool IsStep(OperationKind kind) => kind is not (OperationKind.Cas or OperationKind.Txn);

    private static List<string> StepNames()
    {
        List<string> names = [];
        foreach (OperationKind kind in Enum.GetValues<OperationKind>())
            if (IsStep(kind)) names.Add(OperationModels.NameOf(kind));
        return names;
    }

    private static void Begin(ref Utf8JsonReader json, int line, string name)
    {
        if (json.TokenType != JsonTokenType.StartArray) throw new HistoryFormatException(line, $"\"{name}\" is not an array");
    }

    private static bool Next(ref Utf8JsonReader json) => json.Read() && json.TokenType != JsonTokenType.EndArray;

    private static (string Op, string Key, string? Value, string? Output, long Number) ReadObject(ref Utf8JsonReader json, int line)
    {
        if (json.TokenType != JsonTokenType.StartObject) throw new HistoryFormatException(line, "a part of a txn is not an object");
        string op = "";
        string? key = null, value = null, output = null;
        long number = 0;
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            string name = json.GetString()!;
            json.Read();
            switch (name)
            {
                case "op": op = json.GetString() ?? ""; break;
                case "key": key = json.GetString(); break;
                case "value": value = json.GetString(); break;
                case "output": output = json.GetString(); break;
                case "number": number = json.GetInt64(); break;
                default: json.Skip(); break;
            }
        }

        return (op, key ?? throw new HistoryFormatException(line, "a part of a txn has no \"key\""), value, output, number);
    }
}
