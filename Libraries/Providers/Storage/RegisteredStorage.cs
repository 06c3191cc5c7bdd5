using Orleans.Storage;

namespace Quorleans.Providers.Storage;

/// <summary>
/// The provider that was added under a name. The <see cref="IGrainStorage"/> of that name may be a decorator, which has moved this one to
/// another key. It may also be another provider; this one is then never created.
/// </summary>
internal sealed class RegisteredStorage(Func<IGrainStorage> create) : Lazy<IGrainStorage>(create, LazyThreadSafetyMode.PublicationOnly);
