package org.haarbiter.member.core;

import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Binds accounts to members so that no account ever has two members, regardless of crashes. A row in the account's
 * shard reserves the account. The member's shard then decides, in one transaction that consumes the request's token. An
 * abandoned reservation is released only after its token is voided in the member's shard, so a late decision fails.
 *
 * <p>After any failure, a call may be retried with the same {@link IdempotencyKeys#token token}. The member's shard
 * stores the first result of each token, also a rejection, and every call returns that result, whatever has changed
 * since. The tokens of different members are independent. Thread-safe.
 */
public final class Bindings {
    /** The result of a request. */
    public enum Result {
        /** The account is bound to the member. */
        BOUND,
        /** The account is not, or no longer, bound to the member. */
        FREE,
        /** Another member has the account, or a request for it is in progress. */
        HELD,
        /** The member already has another account on the platform. */
        PLATFORM_TAKEN,
        /** There is no such member. */
        NO_MEMBER,
        /** The request was interrupted and cancelled; a new token may succeed. */
        VOID,
        /** The token was used for a different request for this member. */
        KEY_REUSED
    }

    /**
     * The response to a request.
     *
     * @param version the member's version when the request was first decided; 0 for a rejection
     */
    public record BindResponse(Result result, long version) {}

    /** The state of a token in the member's shard. */
    public enum TokenState {
        /** The token bound the account, which is still bound. */
        BOUND,
        /** The token is consumed. */
        USED
    }

    /**
     * The decision of the member's shard on a reservation.
     *
     * @param bound whether the token binds the account now; a stored response may predate an unbinding
     */
    public record Decision(BindResponse response, boolean bound) {}

    /**
     * The member that has an account, or has reserved it.
     *
     * @param reservation distinguishes the reservations of one token, so that a late confirmation of the first does not
     *     confirm the one that a retry makes after an unbinding
     */
    public record Owner(long member, String token, long reservation, boolean settled) {}

    /**
     * The result of unbinding an account.
     *
     * @param token the token under which the account's shard may still record the member; null if that shard has
     *     recorded the unbinding
     */
    public record UnbindResponse(
            BindResponse response, @Nullable String token) {}

    /** The steps of a request; each is one transaction of one shard. */
    public interface Steps {
        /** Account's shard: reserves the account if it has no owner; returns its current owner. */
        Owner reserve(Account account, long member, String token) throws ShardException;

        /** Account's shard: the account's owner; null if there is none. */
        @Nullable
        Owner owner(Account account) throws ShardException;

        /** Account's shard: confirms this reservation, if it still exists. */
        void confirm(Account account, Owner owner) throws ShardException;

        /** Account's shard: deletes this member's row with this token. */
        void release(Account account, long member, String token) throws ShardException;

        /** Member's shard: unless the token has a result, binds the account if possible and stores the result. */
        Decision bind(long member, Account account, String token) throws ShardException;

        /**
         * Member's shard: returns the token's result. If there is none, stores {@link Result#BOUND} if the member
         * already has the account, and otherwise a rejection.
         */
        BindResponse decideWithoutReservation(long member, Account account, String token) throws ShardException;

        /**
         * Member's shard: unbinds the account, invalidates the token that bound it, and records that the account's
         * shard must be updated.
         *
         * @param key the request's token; if it has a result, that is returned and nothing changes
         */
        UnbindResponse unbind(long member, Account account, String key) throws ShardException;

        /**
         * Member's shard: records that the account's shard has released this token. The member becomes a former member
         * of the account.
         */
        void markReleased(long member, Account account, String token) throws ShardException;

        /** Member's shard: returns whether this token has bound the account, and voids it if it is unused. */
        TokenState resolveToken(long member, Account account, String token) throws ShardException;
    }

    private final Steps steps;
    private final BiConsumer<Account, ShardException> onUnfinished;

    /**
     * Creates the bindings on top of these steps.
     *
     * @param onUnfinished called for decisions that could not be written to every shard; {@link #settle} completes them
     *     later
     */
    public Bindings(Steps steps, BiConsumer<Account, ShardException> onUnfinished) {
        this.steps = steps;
        this.onUnfinished = onUnfinished;
    }

    /** Binds an account to a member. */
    public BindResponse bind(long member, Account account, String token) throws ShardException {
        Owner owner = steps.reserve(account, member, token);
        if (owner.member() != member || !owner.token().equals(token)) {
            return steps.decideWithoutReservation(member, account, token);
        }
        Decision decision = steps.bind(member, account, token);
        try {
            if (decision.bound()) {
                steps.confirm(account, owner);
            } else {
                steps.release(account, member, token);
            }
        } catch (ShardException e) {
            onUnfinished.accept(account, e);
        }
        return decision.response();
    }

    /**
     * Unbinds an account. Does nothing if the member no longer has it, or if this key was already used to unbind it.
     */
    public BindResponse unbind(long member, Account account, String key) throws ShardException {
        UnbindResponse unbound = steps.unbind(member, account, key);
        if (unbound.token() != null) {
            try {
                releaseAccount(member, account, unbound.token());
            } catch (ShardException e) {
                onUnfinished.accept(account, e);
            }
        }
        return unbound.response();
    }

    /** Records an unbinding in the account's shard. */
    public void releaseAccount(long member, Account account, String token) throws ShardException {
        steps.release(account, member, token);
        steps.markReleased(member, account, token);
    }

    /**
     * Like {@link #settle(Account)}, but leaves a confirmed owner alone. A migration writes the owner before the
     * member, so releasing it in between would let a second member bind the account.
     */
    public void settleReservation(Account account) throws ShardException {
        Owner owner = steps.owner(account);
        if (owner != null && !owner.settled()) {
            settle(account, owner);
        }
    }

    /**
     * Resolves any unfinished request for an account according to the member's shard. A request in progress finds its
     * token voided.
     */
    public void settle(Account account) throws ShardException {
        Owner owner = steps.owner(account);
        if (owner != null) {
            settle(account, owner);
        }
    }

    private void settle(Account account, Owner owner) throws ShardException {
        if (steps.resolveToken(owner.member(), account, owner.token()) == TokenState.BOUND) {
            steps.confirm(account, owner);
        } else {
            steps.release(account, owner.member(), owner.token());
        }
    }
}
