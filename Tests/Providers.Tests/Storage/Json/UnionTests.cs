using Quorleans.Providers.Storage.Json;

namespace Quorleans.Providers.Tests.Storage.Json;

/// <summary>The compiler keeps a union's case in a property of the type <c>object</c>, and makes one constructor for each case.</summary>
public sealed class UnionTests(Serializers serializers) : IClassFixture<Serializers>
{
    [Fact]
    public void Union_KeepsItsCase_AlsoIfTheCasesHaveTheSameMembers()
    {
        List<Payment> payments = [new Card("1"), new Voucher("1"), 1, "1", default];

        List<Payment> copy = serializers.Copy(payments);

        Assert.Equal([new Card("1"), new Voucher("1"), 1, "1", null], copy.Select(static payment => payment.Value));
    }

    [Fact]
    public void Case_WithoutGenerateSerializer_IsRefused()
    {
        List<Payment> payments = [new Cash(1)];

        string message = Assert.Throws<StateRefusedException>(() => serializers.Own.Serialize(payments)).Message;

        Assert.Contains("[GenerateSerializer]", message, StringComparison.Ordinal);
    }

    internal union Payment(Card, Voucher, Cash, int, string);

    [GenerateSerializer]
    internal sealed record Card(string Number);

    [GenerateSerializer]
    internal sealed record Voucher(string Number);

    internal sealed record Cash(int Cents);
}
