namespace Quorleans.Benchmarks.Sql;

[GenerateSerializer]
internal sealed record Line(string Product, int Quantity, decimal Price);

[GenerateSerializer]
internal sealed record Order(string Customer, DayOfWeek Delivery, DateTimeOffset At, decimal Total, List<Line> Lines)
{
    public const int Products = 1_000;

    /// <summary>The order of a number, with three lines.</summary>
    public static Order Of(int number)
    {
        Random random = new(number);
        List<Line> lines = [NewLine(), NewLine(), NewLine()];
        return new(
            $"customer-{random.Next(100_000)}", (DayOfWeek)random.Next(7), DateTimeOffset.UnixEpoch.AddSeconds(random.Next()),
            lines.Sum(static line => line.Quantity * line.Price), lines);

        Line NewLine() => new($"product-{random.Next(Products)}", random.Next(1, 9), random.Next(10_000) * 0.01m);
    }
}
