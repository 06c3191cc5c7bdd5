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
    Text = 1 << 4,
    Uuid = 1 << 5,
    Instant = 1 << 6,
    Timestamp = 1 << 7,
    Date = 1 << 8,
    Time = 1 << 9,
    Interval = 1 << 10,
    List = 1 << 11,
    Map = 1 << 12,
    Struct = 1 << 13,
    Json = 1 << 14,
    Numbers = Integer | Decimal | Double,
    Texts = Text | Uuid | Instant | Timestamp | Date | Time,
}
