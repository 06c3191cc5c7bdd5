using Quorleans.MapReduce;

namespace CompanyJob;

/// <summary>Counts words. The console finds this class by its interface.</summary>
public sealed class WordCount : IMapReduceApplication
{
    public IReadOnlyList<JobDefinition> Define(JobArguments arguments)
    {
        // Users set it with --arg least=3.
        int least = arguments.Number("least", otherwise: 1);
        return
        [
            // The types of a record, a key and a value. To read a table, make the first one a C# record whose members are named like the
            // columns, and add Input = RecordFormats.Csv(). Keys and values may also be decimals, dates, tuples or records.
            new TypedJob<string, string, long>
            {
                Name = "word count",
                Mapper = () => new Mapper(least),
                Combiner = () => new Adder(),
                Reducer = () => new Adder(),
            }.Define(),
        ];
    }

    private sealed class Mapper(int least) : IMapper<string, string, long>
    {
        public void Map(string line, IMapContext<string, long> context)
        {
            foreach (string word in line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                if (word.Length >= least) context.Emit(word, 1);
        }
    }

    // Combine shrinks a key's values inside a map task, and is optional. Reduce gets the values of all tasks, and can read them once.
    private sealed class Adder : ICombiner<string, long>, IReducer<string, long>
    {
        public long Combine(string word, IEnumerable<long> counts) => counts.Sum();

        public void Reduce(string word, IEnumerable<long> counts, IReduceContext context) => context.Write(word, counts.Sum());
    }
}
