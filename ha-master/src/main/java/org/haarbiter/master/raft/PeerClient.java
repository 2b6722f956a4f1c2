package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.error.InvokeTimeoutException;
import com.alipay.sofa.jraft.error.RemotingException;
import com.alipay.sofa.jraft.option.RpcOptions;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.InvokeContext;
import com.alipay.sofa.jraft.rpc.RpcClient;
import com.alipay.sofa.jraft.rpc.RpcRequests;
import com.alipay.sofa.jraft.util.Endpoint;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Adapts the peer links to the library's RPC client interface. No call waits for a connection, because the library
 * holds the node's lock during calls. A powered-off peer would otherwise block the votes of the running masters.
 */
final class PeerClient implements RpcClient {
    private @Nullable ReplicatorGroup replicators;
    private @Nullable PeerTransport transport;
    private @Nullable LostEntryGuard guard;

    @Override
    public boolean init(RpcOptions options) {
        if (!(options instanceof RaftNodeOptions nodeOptions)) {
            throw new IllegalArgumentException("options of " + options.getClass() + " (must be RaftNodeOptions)");
        }
        transport = nodeOptions.transport();
        guard = nodeOptions.guard();
        if (replicators != null) {
            transport.addReplicatorGroup(replicators);
        }
        return true;
    }

    @Override
    public void shutdown() {
        // The links belong to the transport, which outlives the node to deliver the last responses.
    }

    @Override
    public boolean checkConnection(Endpoint endpoint) {
        return transport().isConnected(endpoint);
    }

    @Override
    public boolean checkConnection(Endpoint endpoint, boolean createIfAbsent) {
        return createIfAbsent
                ? transport().link(endpoint).isReady()
                : transport().isConnected(endpoint);
    }

    @Override
    public void closeConnection(Endpoint endpoint) {
        transport().link(endpoint).drop("the node requested a new connection");
    }

    @Override
    public void registerConnectEventListener(ReplicatorGroup replicatorGroup) {
        replicators = replicatorGroup;
    }

    @Override
    public Object invokeSync(Endpoint endpoint, Object request, @Nullable InvokeContext context, long timeoutMillis)
            throws InterruptedException, RemotingException {
        CompletableFuture<Object> response = new CompletableFuture<>();
        InvokeCallback callback = (result, failure) -> {
            if (failure != null) {
                response.completeExceptionally(failure);
            } else {
                response.complete(result);
            }
        };
        invokeAsync(endpoint, request, context, callback, timeoutMillis);
        try {
            return response.get(timeoutMillis, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new InvokeTimeoutException(e);
        } catch (ExecutionException e) {
            throw new RemotingException(e.getCause());
        }
    }

    @Override
    public void invokeAsync(
            Endpoint endpoint,
            Object request,
            @Nullable InvokeContext context,
            InvokeCallback callback,
            long timeoutMillis)
            throws RemotingException {
        // A candidate counts its own vote, so it must not get the others.
        if (request instanceof RpcRequests.RequestVoteRequest vote
                && !Objects.requireNonNull(guard)
                        .allowsVote(new LogId(vote.getLastLogIndex(), vote.getLastLogTerm()))) {
            throw new RemotingException("this master's log has lost entries, so it cannot lead");
        }
        transport().link(endpoint).call(request, callback, timeoutMillis);
    }

    private PeerTransport transport() {
        PeerTransport current = transport;
        if (current == null) {
            throw new IllegalStateException("used before init");
        }
        return current;
    }
}
