package org.haarbiter.member.derived;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import org.haarbiter.member.core.MemberProfile;

/**
 * A member as copies keep it, and as the stream carries it. An entry holds the whole member. So it does no harm if an entry comes
 * twice, late, or not at all before the next.
 *
 * @param id the member's number
 * @param version the member's version; of two entries, the one with the greater version is newer
 * @param body JSON, as the service answers it
 */
public record MemberDocument(String id, long version, String body) {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** The entry for a member. */
    public static MemberDocument of(MemberProfile member) {
        String id = Long.toString(member.id());
        ObjectNode body = JSON.createObjectNode().put("member", id);
        ArrayNode accounts = body.put("version", member.version()).putArray("accounts");
        member.accounts()
                .forEach(account ->
                        accounts.addObject().put("platform", account.platform()).put("account", account.name()));
        return new MemberDocument(id, member.version(), body.toString());
    }
}
