package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.rpc.RaftRpcFactory;
import com.alipay.sofa.jraft.rpc.RpcClient;
import com.alipay.sofa.jraft.rpc.RpcServer;
import com.alipay.sofa.jraft.util.Endpoint;
import com.alipay.sofa.jraft.util.SPI;
import org.jspecify.annotations.Nullable;

/**
 * The service provider through which the Raft library finds our transport. The library's own transport binds to every
 * interface and deserializes Java objects.
 */
@SPI(priority = 100)
public final class PeerRpcFactory implements RaftRpcFactory {

    /** Called by the library, once per process. */
    public PeerRpcFactory() {}

    @Override
    public void registerProtobufSerializer(String className, Object... args) {
        // RaftMessageKind lists the accepted messages; the library cannot add to them.
    }

    @Override
    public RpcClient createRpcClient(@Nullable ConfigHelper<RpcClient> helper) {
        PeerClient client = new PeerClient();
        if (helper != null) {
            helper.config(client);
        }
        return client;
    }

    /** Returns false, because PeerServer preserves the order of appended entries itself. */
    @Override
    public boolean isReplicatorPipelineEnabled() {
        return false;
    }

    @Override
    public RpcServer createRpcServer(Endpoint endpoint, @Nullable ConfigHelper<RpcServer> helper) {
        throw new UnsupportedOperationException("servers are created by PeerTransport, which has their TLS settings");
    }
}
