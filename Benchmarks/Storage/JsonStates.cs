using System.Text;
using System.Text.Json;

namespace Quorleans.Benchmarks.Storage;

/// <summary>Grain states of about 1 KiB: orders with random ids, times, amounts and words. A state follows from its number.</summary>
internal static class JsonStates
{
    private static readonly string[] Statuses = ["Placed", "Paid", "Shipped", "Returned"], Countries = ["DE", "FR", "GB", "NL", "US"];
    private static readonly string[] Words = MakeWords();

    public static byte[] KeyOf(int number) => Encoding.UTF8.GetBytes(FormattableString.Invariant($"grains/shop/order/{number:d9}/state"));

    public static byte[] Of(int number)
    {
        Random random = new(number);
        DateTime placed = new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc).AddTicks(random.NextInt64(365 * TimeSpan.TicksPerDay));
        (string first, string last) = (Word(), Word());
        return JsonSerializer.SerializeToUtf8Bytes(new
        {
            OrderId = Id(),
            Status = Statuses[random.Next(Statuses.Length)],
            PlacedAt = placed,
            UpdatedAt = placed.AddTicks(random.NextInt64(TimeSpan.TicksPerDay)),
            Customer = new { CustomerId = Id(), Name = $"{first} {last}", Email = $"{first}.{last}@example.com" },
            ShippingAddress = new
            {
                Street = Word(), Number = random.Next(1, 200), City = Word(), PostalCode = random.Next(10_000, 99_999),
                Country = Countries[random.Next(Countries.Length)],
            },
            Lines = Enumerable.Range(0, random.Next(4, 8)).Select(_ => new
            {
                ProductId = random.Next(100_000), Description = $"{Word()} {Word()}", Quantity = random.Next(1, 5),
                UnitPrice = random.Next(100, 20_000) / 100m, Currency = "EUR", IsGift = random.Next(10) == 0,
            }),
        });

        string Word() => Words[random.Next(Words.Length)];

        Guid Id()
        {
            Span<byte> bytes = stackalloc byte[16];
            random.NextBytes(bytes);
            return new Guid(bytes);
        }
    }

    private static string[] MakeWords()
    {
        Random random = new(1);
        return [.. Enumerable.Range(0, 2000).Select(_ => random.GetString("eeeettaaooiinnsshrdlcumwfgypb", random.Next(4, 10)))];
    }
}
