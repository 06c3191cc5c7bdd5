using Xunit.Sdk;
using Xunit.v3;

// The transcripts change the working directory of the process.
[assembly: Parallelization(Mode = ParallelMode.None)]
