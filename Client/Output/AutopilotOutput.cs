using System.Text.Json;
using Quorleans.GrainInterfaces;

namespace Quorleans.Client;

/// <summary>Prints the autopilot's state and plan, for <c>autopilot plan</c> and <c>status</c>.</summary>
internal static class AutopilotOutput
{
    private const int BriefSteps = 3;

    /// <summary>Prints the state, and one line for each step.</summary>
    /// <param name="output">The output.</param>
    /// <param name="status">The state.</param>
    /// <param name="isBrief">Whether to omit manual placements and all but the last finished steps.</param>
    public static void WriteAutopilot(this ClientOutput output, AutopilotStatus status, bool isBrief)
    {
        bool isIdle = status is { Planner: not null, Steps: [], Waits: [] };
        output.Out.WriteLine($"The autopilot is {status.State}{(isIdle ? ", and has nothing to do" : "")}. {status.Detail}".TrimEnd());
        foreach (string step in isBrief ? status.Recent.TakeLast(BriefSteps) : status.Recent) output.WriteFinding("done", step);
        foreach (string step in status.Steps) output.WriteFinding(status.State == AutopilotStatus.On ? "next" : "would", step);
        foreach (string wait in status.Waits) output.WriteFinding("later", wait);
        foreach (string warning in status.Warnings) output.WriteFinding("note", warning);
        if (status.Departed.Length > 0) output.WriteFinding("departed", string.Join(", ", status.Departed));
        foreach (string placement in isBrief ? [] : status.Manual) output.WriteFinding("manual", placement);
    }

    /// <summary>Prints everything as one JSON object.</summary>
    public static void WriteAutopilotLine(this ClientOutput output, AutopilotStatus status) =>
        output.WriteJson(line => line.WriteAutopilotFields(status));

    /// <summary>Writes everything into an open JSON object.</summary>
    public static void WriteAutopilotFields(this Utf8JsonWriter line, AutopilotStatus status)
    {
        line.WriteString("state", status.State);
        line.WriteString("detail", status.Detail);
        line.WriteString("planner", status.Planner);
        (string, string[])[] lists =
        [
            ("steps", status.Steps), ("waits", status.Waits), ("warnings", status.Warnings), ("recent", status.Recent),
            ("manual", status.Manual), ("departed", status.Departed),
        ];
        foreach ((string name, string[] texts) in lists)
        {
            line.WriteStartArray(name);
            foreach (string text in texts) line.WriteStringValue(text);
            line.WriteEndArray();
        }
    }
}
