namespace Quorleans.Sql;

/// <summary>The kinds of values. A column has those of all its rows.</summary>
[Flags]
internal enum Form
{
    None = 0,
    Boolean = 1 << 0,
    Integer = 1 << 1,
    Decimal = 1 << 2,
    Double = 1 << 3,
    LargeInteger = 1 << 4,
    Text = 1 << 5,
    Uuid = 1 << 6,
    Instant = 1 << 7,
    Timestamp = 1 << 8,
    Date = 1 << 9,
    Time = 1 << 10,
    Interval = 1 << 11,
    List = 1 << 12,
    Map = 1 << 13,
    Struct = 1 << 14,
    Json = 1 << 15,
    Numbers = Integer | LargeInteger | Decimal | Double,
    Texts = Text | Uuid | Instant | Timestamp | Date | Time,
}
