package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.error.RaftError;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/** A proposed entry whose outcome is pending. */
final class Proposal implements Closure {
    private final long expectedTerm;
    private final Supplier<@Nullable HostPort> leader;
    private final CompletableFuture<Long> result = new CompletableFuture<>();
    private volatile long index = -1;

    Proposal(long expectedTerm, Supplier<@Nullable HostPort> leader) {
        this.expectedTerm = expectedTerm;
        this.leader = leader;
    }

    CompletableFuture<Long> result() {
        return result;
    }

    void onApplied(long appliedIndex) {
        index = appliedIndex;
    }

    @Override
    public void run(Status status) {
        if (status.isOk()) {
            result.complete(index);
        } else if (neverAppended(status)) {
            result.completeExceptionally(new NotLeaderException(
                    "rejected: this node is not the leader in term " + expectedTerm + " (" + status.getErrorMsg() + ")",
                    leader.get()));
        } else {
            result.completeExceptionally(new IllegalStateException("it is unknown whether the entry was committed: "
                    + status.getErrorMsg() + " (" + status.getCode() + ")"));
        }
    }

    /**
     * True if the status shows that the entry was never appended. The library uses the same code for an entry that it
     * rejected and for one that it replicated before losing leadership; only the messages differ. An unrecognized
     * message counts as an unknown outcome.
     */
    private static boolean neverAppended(Status status) {
        String message = String.valueOf(status.getErrorMsg());
        if (status.getRaftError() == RaftError.EPERM) {
            return message.equals("Is not leader.") || message.startsWith("expected_term=");
        }
        return (status.getRaftError() == RaftError.EBUSY && message.equals("Is transferring leadership."))
                || status.getRaftError() == RaftError.ENODESHUTDOWN;
    }
}
