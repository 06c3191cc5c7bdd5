namespace Quorleans.MapReduce.Tasks;

/// <summary>Gives the pairs of a task to a program, in the order of their keys, and writes its lines. One process serves one task.</summary>
internal sealed class ProgramReducer(ProgramCommand command) : IUtf8Reducer, IDisposable
{
    private ProgramPipe? _pipe;
    private IUtf8ReduceContext? _context;

    /// <inheritdoc/>
    public void Reduce(ReadOnlySpan<byte> key, IUtf8Values values, IUtf8ReduceContext context)
    {
        ProgramPipe pipe = Pipe(context);
        while (values.MoveNext())
        {
            pipe.Write(key);
            pipe.Write("\t"u8);
            pipe.Write(values.Current);
            pipe.Write("\n"u8);
        }
    }

    /// <inheritdoc/>
    public void Finish(IUtf8ReduceContext context) => Pipe(context).Finish();

    /// <inheritdoc/>
    public void Dispose() => _pipe?.Dispose();

    private ProgramPipe Pipe(IUtf8ReduceContext context)
    {
        _context = context;
        return _pipe ??= new ProgramPipe(command, line => _context!.Write(line, default), context);
    }
}
