using Microsoft.AspNetCore.Http;
using Quorleans.GrainInterfaces;
using Quorleans.Hosting;
using Quorleans.KeyValue;
using Quorleans.KeyValue.Members;

namespace Quorleans.HostingParts.Tests;

/// <summary>Tests which role a client's request needs.</summary>
public sealed class RoleTests
{
    private static readonly SubmitRequest Write = Command(KeyValueCodec.WriteBatch, 1), Read = Query(KeyValueCodec.ReadBatch, 1, 0), Map = Query(ControllerCodec.Encode(new MapQuery(0)));

    [Fact]
    public void ClientsReachTheStoreAndTheMap_ButNotTheUsers()
    {
        Assert.Equal(UserRole.Write, CallGuard.RoleOf("g1", Write));
        Assert.Equal(UserRole.Read, CallGuard.RoleOf("g12", Read));
        Assert.Equal(UserRole.Read, CallGuard.RoleOf("ctl", Map));

        SubmitRequest[] changes =
        [
            Command(MembersCodec.Encode(new PutUser(new ClusterUser("eve", (int)UserRole.Operate, new byte[] { 1 })))), Command(MembersCodec.Encode(new RemoveUser("ann"))),
            Command(MembersCodec.Encode(new RemoveNode("n1"))), Query(MembersCodec.ReadUsers()), Query(MembersCodec.ReadAll()),
        ];
        Assert.All(changes, static request => Assert.Equal(CallGuard.Node, CallGuard.RoleOf("members", request)));
        Assert.Equal(CallGuard.Node, CallGuard.RoleOf("ctl", Command(ControllerCodec.Encode(new GroupActiveCommand(1, 1)))));
        Assert.Equal(CallGuard.Node, CallGuard.RoleOf("g1", Command(KeyValueCodec.HandoffCommand, 1)));
    }

    [Fact]
    public void ACallWithSeveralBatches_NeedsTheRoleOfEach()
    {
        Assert.Equal(UserRole.Read, CallGuard.RoleOf(new SubmitRequests(["g1", "ctl"], [Read, Map])));
        Assert.Equal(UserRole.Write, CallGuard.RoleOf(new SubmitRequests(["g1", "g2"], [Read, Write])));
        Assert.Equal(CallGuard.Node, CallGuard.RoleOf(new SubmitRequests(["g1", "members"], [Write, Query(MembersCodec.ReadUsers())])));
    }

    [Theory]
    [InlineData("GET", "/admin/nodes", UserRole.Read)]
    [InlineData("POST", "/admin/nodes/n1/stop", UserRole.Operate)]
    [InlineData("GET", "/admin/users", UserRole.Operate)]
    [InlineData("HEAD", "/Admin/Users/", UserRole.Operate)]
    internal void OnlyOperators_SeeTheUsers(string method, string path, UserRole role)
    {
        DefaultHttpContext http = new() { Request = { Method = method, Path = path } };
        Assert.Equal(role, UserApi.RoleOf(http.Request));
    }

    private static SubmitRequest Command(params byte[] payload) => new(0, isQuery: false, payload);

    private static SubmitRequest Query(params byte[] payload) => new(0, isQuery: true, payload);
}
