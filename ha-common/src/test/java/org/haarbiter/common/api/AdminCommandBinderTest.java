package org.haarbiter.common.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import org.junit.jupiter.api.Test;

class AdminCommandBinderTest {
    private static ObjectNode json(String text) throws JsonProcessingException {
        return (ObjectNode) new ObjectMapper().readTree(text.replace('\'', '"'));
    }

    private static void assertRejected(String text, String message) throws JsonProcessingException {
        ObjectNode request = json(text);
        assertThatThrownBy(() -> AdminCommandBinder.read(request))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(message);
    }

    @Test
    void commandRoundTrips() throws JsonProcessingException {
        AdminCommand failover = new AdminCommand.Failover("shop", null, true, 7, "me@here", "a drill");
        assertThat(AdminCommandBinder.write(failover))
                .hasToString(
                        json("{'command':'failover','group':'shop','acceptDataLoss':true,'expectedEpoch':7,'actor':'me@here',"
                                        + "'reason':'a drill'}")
                                .toString());
        assertThat(AdminCommandBinder.read(AdminCommandBinder.write(failover))).isEqualTo(failover);
        AdminCommand records =
                new AdminCommand.SetRecords(new DnsRecordSpec("www", "A", "", 60, List.of("10.0.0.1")), "me", "new");
        assertThat(AdminCommandBinder.read(AdminCommandBinder.write(records))).isEqualTo(records);
    }

    @Test
    void rejectsUnknownFieldEvenIfEmpty() throws JsonProcessingException {
        assertRejected(
                "{'command':'fence','group':'shop','member':'b','acceptDataLoss':false,'actor':'me','reason':'work'}",
                "unknown field 'acceptDataLoss'");
    }

    @Test
    void rejectionNamesFieldAndExpectedValue() throws JsonProcessingException {
        assertRejected(
                "{'command':'fences'}",
                "command: 'fences' (must be one of accept-errant, accept-member, ack-warning, ");
        assertRejected(
                "{'command':'fence','group':'shop','actor':'me','reason':'x'}", "member: missing (required by fence)");
        assertRejected(
                "{'command':'fence','group':'shop','member':'b','actor':'me','reason':'x','durationMillis':5}",
                "unknown field 'durationMillis' (fence has group, member, expectedEpoch, actor, reason)");
        assertRejected(
                "{'command':'promote','group':'shop','member':'b','acceptDataLoss':'yes','actor':'me','reason':'x'}",
                "acceptDataLoss: \"yes\" (must be true or false)");
        assertRejected(
                "{'command':'pause','durationMillis':-1,'actor':'me','reason':'x'}",
                "durationMillis: -1 (must be a non-negative integer)");
        assertRejected(
                "{'command':'clear-cooldown','group':'a\\u0007','actor':'me','reason':'x'}",
                "group: must be at most 1000 characters");
        assertRejected("{'command':'evacuate','actor':'me','reason':'x'}", "site: missing (required by evacuate)");
        assertRejected(
                "{'command':'set-endpoints','group':'web','endpoints':{'mode':'all'},'actor':'me','reason':'x'}",
                "endpoints: ttlSeconds: missing (required by set-endpoints)");
        assertRejected(
                "{'command':'set-policy','group':'shop','policy':{'lag':3},'actor':'me','reason':'x'}",
                "policy: unknown field 'lag' (set-policy has durability, ");
    }
}
