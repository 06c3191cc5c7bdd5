namespace Quorleans.MapReduce.Tasks;

/// <summary>
/// Gives the records of a task to a program and takes its lines as pairs. One process serves one task, which may have many small files.
/// A program that wants its file's name gets a process for each file, because the environment of a process cannot change.
/// </summary>
/// <param name="command">The program.</param>
/// <param name="emit">Emits a line of the program as a pair.</param>
internal sealed class ProgramMapper(ProgramCommand command, Action<ReadOnlySpan<byte>, IUtf8MapContext> emit) : IUtf8Mapper, IDisposable
{
    private readonly bool _isPerFile = InputFileVariables.AreWantedBy(command);
    private ProgramPipe? _pipe;
    private string? _path;
    private IUtf8MapContext? _context;

    /// <inheritdoc/>
    public void Map(ReadOnlySpan<byte> record, IUtf8MapContext context)
    {
        if (_isPerFile && _pipe is not null && _path != context.InputPath)
        {
            _pipe.Finish();
            _pipe.Dispose();
            _pipe = null;
        }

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
        (_context, _path) = (context, context.InputPath);
        return _pipe ??= new ProgramPipe(_isPerFile ? InputFileVariables.AddTo(command, _path) : command, Take, context);
    }

    private void Take(ReadOnlySpan<byte> line) => emit(line, _context!);
}
