package org.haarbiter.member.derived;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.io.JsonStringEncoder;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.MemberProfile;

/**
 * A member as stored in derived stores and sent on the stream. A document contains the whole member, so duplicate, late
 * or superseded documents are harmless.
 *
 * @param id the member ID
 * @param version the member's version; the higher version is the newer one
 * @param body the JSON that the service returns
 */
public record MemberDocument(String id, long version, String body) {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** The text that a body contains if and only if it lists the account: quotes within a name are escaped. */
    public static String entry(Account account) {
        StringBuilder text = new StringBuilder("{\"platform\":\"" + account.platform() + "\",\"account\":\"");
        JsonStringEncoder.getInstance().quoteAsString(account.name(), text);
        return text.append("\"}").toString();
    }

    /** Whether the body is one JSON object that begins as {@link #of} writes it for this ID and version. */
    public boolean isWellFormed() {
        if (!body.startsWith("{\"member\":\"" + id + "\",\"version\":" + version + ",\"accounts\":[")) {
            return false;
        }
        try (JsonParser parser = JSON.createParser(body)) {
            parser.nextToken();
            return Long.parseLong(id) > 0 && parser.skipChildren().nextToken() == null;
        } catch (IOException | NumberFormatException e) {
            return false;
        }
    }

    /** The document for a member. */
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
