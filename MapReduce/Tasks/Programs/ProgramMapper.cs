namespace Quorleans.MapReduce.Tasks;

/// <summary>Gives the records of a task to a program and takes its lines as pairs. One process serves one task.</summary>
/// <param name="command">The program.</param>
/// <param name="emit">Emits a line of the program as a pair.</param>
internal sealed class ProgramMapper(ProgramCommand command, Action<ReadOnlySpan<byte>, IUtf8MapContext> emit) : IUtf8Mapper, IDisposable
{
    private ProgramPipe? _pipe;
    private IUtf8MapContext? _context;

    /// <inheritdoc/>
    public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
    {
        ProgramPipe pipe = Pipe(context);
        pipe.Write(LinePairs.LineOf(record, context));
        pipe.Write("\n"u8);
    }

    /// <inheritdoc/>
    public void Finish(IUtf8MapContext context) => Pipe(context).Finish();

    /// <inheritdoc/>
    public void Dispose() => _pipe?.Dispose();

    private ProgramPipe Pipe(IUtf8MapContext context)
    {
        _context = context;
        return _pipe ??= new ProgramPipe(command, Take, context);
    }

    private void Take(ReadOnlySpan<byte> line) => emit(line, _context!);
}
