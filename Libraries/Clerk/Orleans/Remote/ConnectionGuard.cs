using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;

namespace Quorleans.Clerk;

/// <summary>Observes the connections of a starting client. Orleans only ends a refused connection, and tries again.</summary>
internal sealed class ConnectionGuard : IClusterConnectionStatusObserver
{
    private readonly TaskCompletionSource<string> _refused = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _closedEarly = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isClosedEarly;
    private volatile Exception? _lastFailure;

    /// <summary>Ends if a gateway belongs to another cluster, with Orleans' message, which names both ids.</summary>
    public Task<string> Refused => _refused.Task;

    /// <summary>Ends when a gateway has closed a connection before it sent its id.</summary>
    public Task ClosedEarly => _closedEarly.Task;

    /// <summary>Ends at the first failed attempt.</summary>
    public Task Failed => _failed.Task;

    /// <summary>Ends when a gateway has accepted the client.</summary>
    public Task Connected => _connected.Task;

    /// <summary>The cause of the last failure; null if there was none.</summary>
    /// <remarks>Before version 0.5, a gateway of another cluster may close the connection before it has sent its id.</remarks>
    public string? Cause => _isClosedEarly
        ? "the gateway closed the connection at once, which it does if its ClusterId is another one"
        : _lastFailure?.GetBaseException().Message;

    /// <summary>Records a failed attempt.</summary>
    public void Report(Exception failure)
    {
        // Some failures only say that Orleans waits after an earlier one.
        if (failure.InnerException is not null || _lastFailure is null) _lastFailure = failure;
        _failed.TrySetResult();
    }

    /// <summary>Observes all connections of a client.</summary>
    /// <param name="client">The client's builder.</param>
    public void AttachTo(IClientBuilder client)
    {
        client.Services.AddSingleton<IClusterConnectionStatusObserver>(this);
        client.Configure<ClientConnectionOptions>(options => options.ConfigureConnection(port => port.Use(next => async connection =>
        {
            try
            {
                await next(connection).ConfigureAwait(false);
            }
            catch (InvalidOperationException e) when (e.Message.Contains(OrleansPrivates.OtherClusterText, StringComparison.Ordinal))
            {
                _refused.TrySetResult(e.Message);
                throw;
            }
            catch (InvalidOperationException e) when (e.Message.Contains(OrleansPrivates.ClosedEarlyText, StringComparison.Ordinal))
            {
                _isClosedEarly = true;
                _closedEarly.TrySetResult();
                throw;
            }
            finally
            {
                _failed.TrySetResult();
            }
        })));
    }

    /// <inheritdoc/>
    public void NotifyGatewayCountChanged(int currentNumberOfGateways, int previousNumberOfGateways, bool connectionRecovered)
    {
        if (currentNumberOfGateways == 0) return;
        _isClosedEarly = false;
        _connected.TrySetResult();
    }

    /// <inheritdoc/>
    public void NotifyClusterConnectionLost()
    {
    }
}
