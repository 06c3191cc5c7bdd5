namespace Quorleans.Benchmarks.Carts;

/// <summary>An order of the group <c>lists</c>. It depends only on its number, so each store gets the same ones.</summary>
[GenerateSerializer]
public sealed record ListedOrder(int Number, string Tenant, int Status, DateTime Created, decimal Total, string Note)
{
    public const int Tenants = 100, Statuses = 4, Open = 0;

    public static string TenantOf(int number) => FormattableString.Invariant($"tenant{number % Tenants}");

    public static int StatusOf(int number) => number / Tenants % Statuses;

    public static ListedOrder Of(int number)
    {
        Random random = new(number);
        decimal total = random.Next(100_000) * 0.01m;
        return new(number, TenantOf(number), StatusOf(number), DateTime.UnixEpoch.AddMinutes(number), total, random.GetHexString(200));
    }
}
