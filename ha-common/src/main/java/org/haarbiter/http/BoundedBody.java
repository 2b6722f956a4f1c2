package org.haarbiter.http;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** An answer's bytes, up to a limit; beyond it the answer fails, its connection ends, and the rest isn't read. */
public final class BoundedBody implements HttpResponse.BodySubscriber<byte[]> {

    private final int mostBytes;
    private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    private final CompletableFuture<byte[]> body = new CompletableFuture<>();
    private volatile Flow.@Nullable Subscription subscription;

    /** Creates the body of one answer. */
    public BoundedBody(int mostBytes) {
        this.mostBytes = mostBytes;
    }

    /** An answer with more bytes than there is room for. */
    static final class TooLongException extends IOException {
        private static final long serialVersionUID = 1L;

        TooLongException(int mostBytes) {
            super("the answer has more than " + mostBytes + " bytes");
        }
    }

    /** Sets a time limit for the whole answer. A request's own limit ends when the answer begins. */
    BoundedBody within(Duration limit) {
        CompletableFuture<byte[]> unused = body.orTimeout(limit.toNanos(), TimeUnit.NANOSECONDS)
                .whenComplete((all, failure) -> {
                    if (failure != null) {
                        cancel();
                    }
                });
        return this;
    }

    private void cancel() {
        Flow.Subscription present = subscription;
        if (present != null) {
            present.cancel();
        }
    }

    @Override
    public CompletionStage<byte[]> getBody() {
        return body;
    }

    @Override
    public void onSubscribe(Flow.Subscription given) {
        subscription = given;
        if (body.isDone()) {
            given.cancel();
        } else {
            given.request(Long.MAX_VALUE);
        }
    }

    @Override
    public void onNext(List<ByteBuffer> buffers) {
        for (ByteBuffer buffer : buffers) {
            if (bytes.size() + buffer.remaining() > mostBytes) {
                cancel();
                body.completeExceptionally(new TooLongException(mostBytes));
                return;
            }
            byte[] some = new byte[buffer.remaining()];
            buffer.get(some);
            bytes.writeBytes(some);
        }
    }

    @Override
    public void onError(Throwable failure) {
        body.completeExceptionally(failure);
    }

    @Override
    public void onComplete() {
        body.complete(bytes.toByteArray());
    }
}
