using System.CommandLine;
using Quorleans.Chaos;

ParseResult parsed = new ChaosCommand().Parse(args);
// The command handles signals itself: after an interruption it still checks what the clients saw, which takes longer than the default of 2 s.
int status = await parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
return parsed.Errors.Count > 0 ? 2 : status;
