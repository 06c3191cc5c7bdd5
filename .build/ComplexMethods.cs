// The methods whose cyclomatic complexity exceeds 25. Every project compiles this file.
// The list may only shrink: split a method that the rule reports, also one whose signature has changed.

[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Program.<Main>$(System.String[])")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Clerk.ClerkCore.Settle(Quorleans.Clerk.ClerkOperation,Quorleans.Clerk.ClerkAttempt,"
        + "Quorleans.KeyValue.OperationResult@,System.Int64)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Client.Interactive.LineEditor.Apply(System.ConsoleKeyInfo,System.Boolean)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Client.States.GrainKeys.PickAsync(Quorleans.Hosting.GrainName,Quorleans.Hosting.GrainNames,"
        + "System.Func{Orleans.Runtime.GrainId,System.Threading.Tasks.ValueTask{System.Boolean}},System.Boolean,"
        + "System.IO.TextWriter)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.GrainPrograms.AtomicGrain.InterpretAsync(Quorleans.GrainPrograms.Run,Quorleans.GrainPrograms.Actor,"
        + "Quorleans.GrainPrograms.Statement[],Quorleans.Providers.IStateUpdater{Quorleans.GrainPrograms.Ledger})")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.GrainPrograms.Run.TakeAsync(Quorleans.GrainPrograms.Step)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Hosting.ApplicationPlan.Make(Quorleans.Hosting.QuorleansOptions,Orleans.Configuration.ClusterOptions,"
        + "Orleans.Configuration.EndpointOptions,Microsoft.Extensions.Hosting.IHostEnvironment,System.Boolean,"
        + "Quorleans.Hosting.NodeFolders)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.KeyValue.Members.MembersStateMachine.Execute(Quorleans.KeyValue.Members.MembersState@,"
        + "Quorleans.KeyValue.Members.MembersCommand)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.KeyValue.Store.WatchDesk.AddPart(Quorleans.KeyValue.ChangesRequest,Quorleans.KeyValue.ShardPosition@,"
        + "System.Collections.Generic.IReadOnlyList{Quorleans.KeyValue.Store.ShardHeads},System.Boolean)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Linearizability.HistoryReader.Parse(System.ReadOnlySpan{System.Byte},System.Int32)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.MapReduce.Applications.SortKey.TryWriteNumber(System.ReadOnlySpan{System.Byte},"
        + "System.Buffers.ArrayBufferWriter{System.Byte})")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.MapReduce.Engine.InputSearch.Enter(System.String,System.String[])")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Providers.Indexes.StateRewriter.ReindexAsync(System.String,Quorleans.Providers.States.StateEntry,"
        + "System.Threading.CancellationToken)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Providers.Shapes.MemberRenames.Infer(Quorleans.Providers.Shapes.MemberShape,"
        + "Quorleans.Providers.Shapes.ClassShape,Quorleans.Providers.Shapes.ClassShape[],"
        + "System.Func{Quorleans.Providers.Shapes.MemberShape,Quorleans.Providers.Shapes.MemberShape,"
        + "System.Nullable{System.Boolean}})")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Providers.Storage.Json.Changes.ObjectMatcher.Match(System.Text.Json.Nodes.JsonNode,"
        + "System.Text.Json.Nodes.JsonNode,Quorleans.Providers.Storage.Json.Changes.ObjectMatcher.Place,System.Boolean)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Providers.Storage.Json.Changes.RecordAdapter.AdaptMembers(System.Text.Json.Nodes.JsonObject,"
        + "Quorleans.Providers.Storage.Json.Changes.ReadPlan)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Providers.Storage.Json.Changes.RecordAdapter.AdaptObject(System.Text.Json.Nodes.JsonObject,"
        + "Quorleans.Providers.Storage.Json.Changes.ReadPlan)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Providers.Storage.Json.PlainReader.ReadObject(Quorleans.Providers.Storage.Json.PlainSlot,System.Object)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Providers.Storage.Json.PlainWriter.WriteValue(System.Object,Quorleans.Providers.Storage.Json.PlainSlot,"
        + "Quorleans.Providers.Storage.Json.PlainWriter.Initial)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Providers.Tests.Storage.Json.RandomValues.Make(System.Type,System.Int32)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Raft.Tests.MessageCodecTests.Build(System.Int32,System.ValueTuple{System.Int64,System.Int64,System.Int64,"
        + "System.Int64},System.ValueTuple{System.Boolean,System.Boolean,System.Boolean},Quorleans.Raft.LogEntry[],"
        + "Quorleans.Raft.Membership,System.Byte[])")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Raft.Tests.TranscriptRunner.Dispatch(System.String[])")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Silo.ServerCommand.InvokeAsync(System.String[],System.Func{System.Func{Quorleans.Silo.ServerOptions,"
        + "Quorleans.Silo.ServerOptions},System.Threading.CancellationToken,System.Threading.Tasks.Task{System.Int32}},"
        + "System.IO.TextWriter)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Silo.ServerOptions.Check")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Simulation.Administrator.Reach(Quorleans.Simulation.SimulatedNode,System.String)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Simulation.Checker.Turned(Quorleans.Simulation.SimulatedNode)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Simulation.SerialState.Execute(Quorleans.Simulation.SerialState@,Quorleans.KeyValue.TransactionStep,"
        + "System.Int64)")]
[assembly: System.Diagnostics.CodeAnalysis.SuppressMessage("Maintainability", "CA1502", Scope = "member",
    Target = "~M:Quorleans.Sql.HiddenRounding.Check(Quorleans.Sql.PlanNode[],Quorleans.Sql.SqlText,Quorleans.Sql.Column[])")]
