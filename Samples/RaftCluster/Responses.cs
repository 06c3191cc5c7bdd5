using System.Net;
using System.Text;
using Quorleans.Raft.Node;

namespace Quorleans.Samples.RaftCluster;

/// <summary>Turns Raft's outcomes into HTTP responses. A client follows a redirect, and repeats a request after the status 503.</summary>
internal sealed class Responses(HttpTransport transport)
{
    public static IResult Line(string? text, HttpStatusCode status = HttpStatusCode.OK) =>
        Results.Text($"{text}\n", statusCode: (int)status);

    public static IResult TryAgain(string? reason) => Line(reason, HttpStatusCode.ServiceUnavailable);

    public IResult Of(Outcome outcome, HttpRequest request) => outcome.Status switch
    {
        OutcomeStatus.Ok => Line(Encoding.UTF8.GetString(outcome.Result.Span)),
        OutcomeStatus.NotLeader => ToLeader(outcome.Leader, request),
        OutcomeStatus.Invalid => Line(outcome.Error, HttpStatusCode.BadRequest),
        // After Unknown, the command may still be committed. A reservation is idempotent, so the client may repeat that one, too.
        _ => TryAgain($"{outcome.Status}: {outcome.Error}"),
    };

    public IResult ToLeader(string? leader, HttpRequest request) => leader is null
        ? TryAgain("This node knows no leader.")
        : Results.Redirect(transport.AddressOf(leader) + request.Path, preserveMethod: true);
}
