namespace Quorleans.Linearizability;

/// <summary>The texts of values. States contain only hashes, so an operation whose result depends on the old value looks that value up here.</summary>
/// <param name="isUsed">Whether the history has such an operation. Otherwise the table stays empty.</param>
internal sealed class TextTable(bool isUsed)
{
    private readonly Dictionary<RegisterState, string> _texts = [];

    /// <summary>Remembers a value.</summary>
    /// <returns>Its state.</returns>
    public RegisterState Learn(string? text)
    {
        RegisterState state = RegisterState.Of(text);
        if (isUsed && text is not null) _texts.TryAdd(state, text);
        return state;
    }

    /// <summary>Remembers the value after an append.</summary>
    /// <param name="sum">Its state.</param>
    /// <param name="old">The state before.</param>
    /// <param name="tail">The appended text.</param>
    public void LearnSum(in RegisterState sum, in RegisterState old, string tail)
    {
        if (isUsed && !_texts.ContainsKey(sum)) _texts.Add(sum, Find(old) + tail);
    }

    /// <summary>The text of a state; null for absence.</summary>
    public string? Find(in RegisterState state) => state == RegisterState.Absent ? null : _texts[state];
}
