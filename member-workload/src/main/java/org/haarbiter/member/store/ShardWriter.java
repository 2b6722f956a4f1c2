package org.haarbiter.member.store;

import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.MemberWriter;
import org.haarbiter.member.core.ShardException;

/** Decides write requests in the shards. Thread-safe. */
public record ShardWriter(MemberStore members, Bindings bindings) implements MemberWriter {
    @Override
    public long create(long member, String token) throws ShardException {
        return members.create(member, token);
    }

    @Override
    public BindResponse bind(long member, Account account, String token) throws ShardException {
        return bindings.bind(member, account, token);
    }

    @Override
    public BindResponse unbind(long member, Account account, String token) throws ShardException {
        return bindings.unbind(member, account, token);
    }
}
