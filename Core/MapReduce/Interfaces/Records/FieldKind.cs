namespace Quorleans.MapReduce;

/// <summary>The form that a field had in its record.</summary>
internal enum FieldKind
{
    /// <summary>A field of a table or a line.</summary>
    Text,

    /// <summary>A JSON string. The row has its content.</summary>
    JsonString,

    /// <summary>JSON's null. The row has an empty text.</summary>
    JsonNull,

    /// <summary>Any other JSON value. The row has it as it was written.</summary>
    Json,
}
