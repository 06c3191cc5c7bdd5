namespace Quorleans.MapReduce.Engine;

/// <summary>The fields of a reader's record, split at the first access.</summary>
internal sealed class CurrentRow
{
    private readonly Row _row = new();
    private long _record = -1;

    public Row Of(RecordReader reader)
    {
        if (_record == reader.Records) return _row;
        reader.Split(_row);
        _record = reader.Records;
        return _row;
    }
}
