package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.RpcRequests;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.haarbiter.common.model.text.ErrorText;

/** Handles one type of non-Raft request between masters. */
final class PeerRequestProcessor<Q, A> implements RpcProcessor<Q> {
    private final Class<Q> requestType;
    private final Function<Q, CompletableFuture<A>> handler;
    private final Executor executor;

    PeerRequestProcessor(Class<Q> requestType, Function<Q, CompletableFuture<A>> handler, Executor executor) {
        this.requestType = requestType;
        this.handler = handler;
        this.executor = executor;
    }

    @Override
    public void handleRequest(RpcContext context, Q request) {
        handler.apply(request).whenComplete((response, failure) -> {
            if (failure == null) {
                context.sendResponse(response);
            } else {
                context.sendResponse(RpcRequests.ErrorResponse.newBuilder()
                        .setErrorCode(RaftError.EBUSY.getNumber())
                        .setErrorMsg("request failed: " + ErrorText.of(failure))
                        .build());
            }
        });
    }

    @Override
    public String interest() {
        return requestType.getName();
    }

    @Override
    public Executor executor() {
        return executor;
    }
}
