package org.haarbiter.member.core;

import org.haarbiter.member.core.Bindings.BindResponse;

/** The write requests of the service. Each call may be retried with the same token. Thread-safe. */
public interface MemberWriter {
    /** Creates a member if none has this ID. Returns 1, its first version, or 0 if another token created it. */
    long create(long member, String token) throws ShardException;

    /** See {@link Bindings#bind}. */
    BindResponse bind(long member, Account account, String token) throws ShardException;

    /** See {@link Bindings#unbind}. */
    BindResponse unbind(long member, Account account, String token) throws ShardException;
}
