using System.ComponentModel;

namespace Quorleans.Grains.Placement;

/// <summary>The key of a grain that belongs to a node: <c>group/node</c>, such as <c>g1/n2</c>, or only <c>node</c>.</summary>
/// <param name="Group">The group's name; empty if the key is only a node.</param>
/// <param name="Node">The node's name.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct NodeGrainKey(string Group, string Node)
{
    /// <summary>Reads a grain's key.</summary>
    /// <param name="grain">The grain.</param>
    /// <exception cref="FormatException">The key does not contain a node.</exception>
    public static NodeGrainKey Of(GrainId grain) => Parse(grain.Key.ToString() ?? "");

    /// <summary>Reads a key.</summary>
    /// <param name="key">The key, such as <c>g1/n2</c> or <c>n2</c>.</param>
    /// <exception cref="FormatException">The key does not contain a node.</exception>
    public static NodeGrainKey Parse(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        int slash = key.LastIndexOf('/');
        string node = key[(slash + 1)..];
        if (node.Length == 0) throw new FormatException($"The grain key '{key}' does not contain a node; it must be 'group/node' or 'node'.");
        return new NodeGrainKey(slash < 0 ? "" : key[..slash], node);
    }

    /// <inheritdoc/>
    public override string ToString() => Group.Length == 0 ? Node : $"{Group}/{Node}";
}
