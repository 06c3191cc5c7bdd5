using System.Text;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Quorleans.Clerk;
using Quorleans.Providers.Keys;

namespace Quorleans.Providers.DataProtection;

/// <summary>Keeps the keys of ASP.NET Core's Data Protection: one as the value of <c>$data-protection/{NAME}/KEY</c>.</summary>
/// <param name="clerk">A Clerk that writes system keys.</param>
/// <param name="name">The name of the set of keys.</param>
/// <param name="isStarted">Whether the application has started.</param>
internal sealed class QuorleansXmlRepository(IClerk clerk, string name, Func<bool> isStarted) : IDeletableXmlRepository
{
    // The framework loads the keys while the application starts, and continues without them after a failure. If the silo starts later, the store cannot answer yet.
    private static readonly TimeSpan WaitAtStart = TimeSpan.FromSeconds(2);
    private readonly byte[] _beginning = [.. "$data-protection/{"u8, .. KeyText.Escape(name), .. "}/"u8];

    /// <inheritdoc/>
    public IReadOnlyCollection<XElement> GetAllElements() => [.. Read().Select(static element => element.Element)];

    /// <inheritdoc/>
    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);
        byte[] key = [.. _beginning, .. KeyText.Escape(string.IsNullOrEmpty(friendlyName) ? Guid.NewGuid().ToString("N") : friendlyName)];
        byte[] value = Encoding.UTF8.GetBytes(element.ToString(SaveOptions.DisableFormatting));
        Wait(stop => clerk.PutAsync(key, value, stop));
    }

    /// <inheritdoc/>
    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        ArgumentNullException.ThrowIfNull(chooseElements);
        List<StoredElement> elements = Read();
        chooseElements(elements);
        foreach (StoredElement element in elements.Where(static element => element.DeletionOrder is not null).OrderBy(static element => element.DeletionOrder))
        {
            try
            {
                Wait(stop => clerk.DeleteAsync(element.Key, stop));
            }
            catch (ClerkException)
            {
                return false;
            }
        }

        return true;
    }

    private List<StoredElement> Read() => Wait(async stop =>
    {
        List<StoredElement> elements = [];
        await foreach (ScanItem item in clerk.ScanAllAsync(new ScanRequest { Prefix = _beginning }, stop).ConfigureAwait(false))
            elements.Add(new StoredElement(item.Key, XElement.Parse(Encoding.UTF8.GetString(item.Value.Span))));
        return elements;
    });

    private T Wait<T>(Func<CancellationToken, Task<T>> operation)
    {
        using CancellationTokenSource stop = new();
        if (!isStarted()) stop.CancelAfter(WaitAtStart);
        return Task.Run(() => operation(stop.Token).WaitAsync(stop.Token)).GetAwaiter().GetResult();
    }

    private sealed class StoredElement(ReadOnlyMemory<byte> key, XElement element) : IDeletableElement
    {
        public ReadOnlyMemory<byte> Key => key;

        public XElement Element => element;

        public int? DeletionOrder { get; set; }
    }
}
