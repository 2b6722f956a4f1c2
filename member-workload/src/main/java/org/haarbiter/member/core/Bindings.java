package org.haarbiter.member.core;

import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Binds accounts to members, so that no account ever has two, whatever dies in between. The account's shard has a row that reserves it; the
 * member's shard decides, in one transaction that uses up the request's token. A reservation whose request has died is taken back only after
 * its token was voided in the member's shard: so a late decision finds that it is over.
 *
 * <p>Each call may be repeated with the same token, after any failure. For any thread.
 */
public final class Bindings {
    /** What became of a request. */
    public enum Result {
        /** The account is the member's. */
        BOUND,
        /** It isn't, or not any more. */
        FREE,
        /** Another member has it, or a request for it is under way. */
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
     * @param version of the member, which grows with each change; 0 where nothing was changed
     */
    public record Answer(Result result, long version) {}

    /** What became of a token in the member's shard. */
    public enum Outcome {
        /** The account was bound by it, and still is. */
        BOUND,
        /** It is used up. */
        OVER
    }

    /** Who has an account, or has reserved it. */
    public record Owner(long member, String token, boolean settled) {}

    /**
     * What became of an account that was to be taken from a member.
     *
     * @param token by which the account's shard may still know the member; null where it has heard of the end
     */
    public record Unbound(Answer answer, @Nullable String token) {}

    /** One transaction of one shard each. */
    public interface Steps {
        /** Account's shard: reserves it where nobody has; returns whoever has it now. */
        Owner reserve(Account account, long member, String token) throws ShardException;

        /** Account's shard: who has it; null for nobody. */
        @Nullable
        Owner owner(Account account) throws ShardException;

        /** Account's shard: this member's reservation by this token becomes final. */
        void own(Account account, long member, String token) throws ShardException;

        /** Account's shard: this member's row of this token goes. */
        void release(Account account, long member, String token) throws ShardException;

        /** Member's shard: binds it, and uses up the token; finds itself done where the token has bound it before. */
        Answer bind(long member, Account account, String token) throws ShardException;

        /**
         * Member's shard: the account is the member's no more, the token that bound it is over, and the account's shard is to hear of it.
         *
         * @param key of this request: once it is used up, it takes nothing away that was bound since
         */
        Unbound unbind(long member, Account account, String key) throws ShardException;

        /** Member's shard: the account's shard has heard that this token is over. The member is a former one of the account. */
        void heard(long member, Account account, String token) throws ShardException;

        /** Member's shard: whether this token has bound the account; one that wasn't used is void from now on. */
        Outcome close(long member, Account account, String token) throws ShardException;

        /** Member's shard: {@link Result#BOUND} or {@link Result#FREE}. */
        Answer look(long member, Account account) throws ShardException;
    }

    private final Steps steps;
    private final BiConsumer<Account, ShardException> unfinished;

    /** @param unfinished hears of what was decided and couldn't be written down everywhere; {@link #settle} does that later */
    public Bindings(Steps steps, BiConsumer<Account, ShardException> unfinished) {
        this.steps = steps;
        this.unfinished = unfinished;
    }

    /** Binds an account to a member. */
    public Answer bind(long member, Account account, String token) throws ShardException {
        Owner owner = steps.reserve(account, member, token);
        if (owner.token().equals(token) && owner.member() != member) {
            // One key for two members: both would find it theirs.
            return new Answer(Result.VOID, 0);
        }
        if (!owner.token().equals(token)) {
            Answer now = owner.member() == member ? steps.look(member, account) : new Answer(Result.HELD, 0);
            if (now.result() != Result.BOUND) {
                return new Answer(Result.HELD, 0);
            }
            // Its key is used up, too: a late repetition mustn't bind what was taken away since.
            Outcome unused = steps.close(member, account, token);
            return now;
        }
        Answer answer = steps.bind(member, account, token);
        try {
            if (answer.result() == Result.BOUND) {
                steps.own(account, member, token);
            } else {
                settle(account);
            }
        } catch (ShardException e) {
            unfinished.accept(account, e);
        }
        return answer;
    }

    /** Takes an account from a member; does nothing where it has it no more, or this key has done so before. */
    public Answer unbind(long member, Account account, String key) throws ShardException {
        Unbound unbound = steps.unbind(member, account, key);
        if (unbound.token() != null) {
            try {
                free(member, account, unbound.token());
            } catch (ShardException e) {
                unfinished.accept(account, e);
            }
        }
        return unbound.answer();
    }

    /** Tells the account's shard that a member has given the account up. */
    public void free(long member, Account account, String token) throws ShardException {
        steps.release(account, member, token);
        steps.heard(member, account, token);
    }

    /** Who has an account; null for nobody. */
    public @Nullable Long member(Account account) throws ShardException {
        Owner owner = steps.owner(account);
        return owner != null && steps.look(owner.member(), account).result() == Result.BOUND ? owner.member() : null;
    }

    /** Ends whatever was begun with an account, by what the member's shard says of it. A request that is under way finds itself void. */
    public void settle(Account account) throws ShardException {
        Owner owner = steps.owner(account);
        if (owner == null) {
            return;
        }
        if (steps.close(owner.member(), account, owner.token()) == Outcome.BOUND) {
            steps.own(account, owner.member(), owner.token());
        } else {
            steps.release(account, owner.member(), owner.token());
        }
    }
}
