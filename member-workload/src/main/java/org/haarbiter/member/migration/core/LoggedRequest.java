package org.haarbiter.member.migration.core;

import java.util.Optional;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Result;
import org.jspecify.annotations.Nullable;

/**
 * An entry of a change log: a request that the authority has decided. Rejections are logged too, so that a retry gets
 * the same response from the other database.
 *
 * @param key identifies the request among those of its member
 * @param request {@code create}, {@code bind ACCOUNT}, {@code unbind ACCOUNT} or {@code resolve [ACCOUNT]}
 */
public record LoggedRequest(long member, String key, String request, BindResponse response) {
    private static final String CREATE = "create";

    /** The text that is stored with the result of a request to bind this account. */
    public static String bindText(Account account) {
        return "bind " + account;
    }

    /** The text that is stored with the result of a request to unbind this account. */
    public static String unbindText(Account account) {
        return "unbind " + account;
    }

    /** The entry for a response; empty if the key belongs to another request, whose entry must stay. */
    public static Optional<LoggedRequest> of(long member, String token, String request, BindResponse response) {
        return response.result() == Result.KEY_REUSED
                ? Optional.empty()
                : Optional.of(new LoggedRequest(member, token, request, response));
    }

    /** The creation of a member. Its key has a prefix, because the same token may also bind an account. */
    public static LoggedRequest creation(long member, String token) {
        return new LoggedRequest(member, CREATE + token, CREATE, new BindResponse(Result.FREE, 1));
    }

    /** The token that created the member; null for other requests. */
    public @Nullable String creationToken() {
        return request.equals(CREATE) ? key.substring(CREATE.length()) : null;
    }

    /** The account that the request names; null if there is none. */
    public @Nullable Account account() {
        int colon = request.indexOf(':');
        return colon < 0
                ? null
                : new Account(request.substring(request.indexOf(' ') + 1, colon), request.substring(colon + 1));
    }
}
