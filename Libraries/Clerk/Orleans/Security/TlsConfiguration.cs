namespace Quorleans.Hosting;

/// <summary>The certificates of a cluster, as the section <c>tls</c> of its configuration file names them. <c>{name}</c> in a path stands for the node, or for <c>client</c>.</summary>
public sealed record TlsConfiguration
{
    private const string Name = "{name}", Client = "client";

    /// <summary>The certificates of the cluster's own authorities, in one PEM file. Default: <c>certs/ca.crt</c> beside the configuration file.</summary>
    public required string Authority { get; init; }

    /// <summary>The certificate of this process, a PEM file. Default: <c>certs/{name}.crt</c>.</summary>
    public required string Certificate { get; init; }

    /// <summary>Its private key, a PEM file. Default: <c>certs/{name}.key</c>.</summary>
    public required string Key { get; init; }

    /// <summary>The files of a node's process.</summary>
    public TlsConfiguration For(string node) => this with
    {
        Certificate = Certificate.Replace(Name, node, StringComparison.Ordinal), Key = Key.Replace(Name, node, StringComparison.Ordinal),
    };

    /// <summary>The files of a client, unless they are those of a node already.</summary>
    internal TlsConfiguration ForClient() => For(Client);
}
