package org.haarbiter.member.core;

import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Binds accounts to members, so that no account ever has two members, whatever dies in between. A row in the account's shard
 * reserves the account. The member's shard decides, in one transaction that uses up the request's token. The reservation of a dead
 * request is taken back only after its token was voided in the member's shard. So a late decision finds the token void.
 *
 * <p>Each call may be repeated with the same token, after any failure. For any thread.
 */
public final class Bindings {
    /** The result of a request. */
    public enum Result {
        /** The account is the member's. */
        BOUND,
        /** The account isn't the member's, or not any more. */
        FREE,
        /** Another member has the account, or a request for it is under way. */
        HELD,
        /** The member has another account of the platform. */
        PLATFORM_TAKEN,
        /** There is no such member. */
        NO_MEMBER,
        /** The token was used up before; another one may do. */
        VOID
    }

    /**
     * An answer.
     *
     * @param version the member's version, which grows with each change; 0 if nothing was changed
     */
    public record BindResponse(Result result, long version) {}

    /** The state of a token in the member's shard. */
    public enum TokenState {
        /** The token bound the account, which is still bound. */
        BOUND,
        /** The token is used up. */
        USED
    }

    /** The member that has an account, or has reserved it. */
    public record Owner(long member, String token, boolean settled) {}

    /**
     * The result of taking an account from a member.
     *
     * @param token the token by which the account's shard may still know the member; null if that shard has heard of the unbinding
     */
    public record UnbindResponse(
            BindResponse response, @Nullable String token) {}

    /** The steps of a request; each is one transaction of one shard. */
    public interface Steps {
        /** Account's shard: reserves the account if nobody has it; returns its present owner. */
        Owner reserve(Account account, long member, String token) throws ShardException;

        /** Account's shard: the account's owner; null if there is none. */
        @Nullable
        Owner owner(Account account) throws ShardException;

        /** Account's shard: this member's reservation by this token becomes final. */
        void confirm(Account account, long member, String token) throws ShardException;

        /** Account's shard: this member's row of this token goes. */
        void release(Account account, long member, String token) throws ShardException;

        /** Member's shard: binds the account, and uses up the token. If the token has bound the account before, that counts as done. */
        BindResponse bind(long member, Account account, String token) throws ShardException;

        /**
         * Member's shard: takes the account from the member, ends the token that bound it, and notes that the account's shard must be
         * told.
         *
         * @param key the key of this request; once it is used up, a repetition doesn't remove a later binding
         */
        UnbindResponse unbind(long member, Account account, String key) throws ShardException;

        /** Member's shard: notes that the account's shard knows this token is over. The member becomes a former member of the account. */
        void markReleased(long member, Account account, String token) throws ShardException;

        /** Member's shard: tells whether this token has bound the account. An unused token is void from now on. */
        TokenState resolveToken(long member, Account account, String token) throws ShardException;

        /** Member's shard: {@link Result#BOUND} or {@link Result#FREE}. */
        BindResponse lookup(long member, Account account) throws ShardException;
    }

    private final Steps steps;
    private final BiConsumer<Account, ShardException> onUnfinished;

    /**
     * Creates the bindings over these steps.
     *
     * @param onUnfinished is told of decisions that couldn't be written to every shard; {@link #settle} does that later
     */
    public Bindings(Steps steps, BiConsumer<Account, ShardException> onUnfinished) {
        this.steps = steps;
        this.onUnfinished = onUnfinished;
    }

    /** Binds an account to a member. */
    public BindResponse bind(long member, Account account, String token) throws ShardException {
        Owner owner = steps.reserve(account, member, token);
        if (owner.token().equals(token) && owner.member() != member) {
            // One key for two members: both would find it theirs.
            return new BindResponse(Result.VOID, 0);
        }
        if (!owner.token().equals(token)) {
            BindResponse current =
                    owner.member() == member ? steps.lookup(member, account) : new BindResponse(Result.HELD, 0);
            if (current.result() != Result.BOUND) {
                return new BindResponse(Result.HELD, 0);
            }
            // Its key is used up, too: a late repetition mustn't bind what was taken away since.
            TokenState unused = steps.resolveToken(member, account, token);
            return current;
        }
        BindResponse response = steps.bind(member, account, token);
        try {
            if (response.result() == Result.BOUND) {
                steps.confirm(account, member, token);
            } else {
                settle(account);
            }
        } catch (ShardException e) {
            onUnfinished.accept(account, e);
        }
        return response;
    }

    /** Takes an account from a member. Does nothing if the member no longer has the account, or if this key has taken it before. */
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

    /** Tells the account's shard that a member has given the account up. */
    public void releaseAccount(long member, Account account, String token) throws ShardException {
        steps.release(account, member, token);
        steps.markReleased(member, account, token);
    }

    /** The member that has an account; null if there is none. */
    public @Nullable Long memberOf(Account account) throws ShardException {
        Owner owner = steps.owner(account);
        return owner != null && steps.lookup(owner.member(), account).result() == Result.BOUND ? owner.member() : null;
    }

    /** Ends any unfinished request for an account, as the member's shard decides. A request that is under way finds its token void. */
    public void settle(Account account) throws ShardException {
        Owner owner = steps.owner(account);
        if (owner == null) {
            return;
        }
        if (steps.resolveToken(owner.member(), account, owner.token()) == TokenState.BOUND) {
            steps.confirm(account, owner.member(), owner.token());
        } else {
            steps.release(account, owner.member(), owner.token());
        }
    }
}
