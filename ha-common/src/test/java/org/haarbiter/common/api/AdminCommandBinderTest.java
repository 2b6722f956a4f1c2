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
                        json("{'action':'failover','group':'shop','acceptDataLoss':true,'onEpoch':7,'by':'me@here',"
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
                "{'action':'fence','group':'shop','member':'b','acceptDataLoss':false,'by':'me','reason':'work'}",
                "unknown field 'acceptDataLoss'");
    }

    @Test
    void rejectionNamesFieldAndExpectedValue() throws JsonProcessingException {
        assertRejected("{'action':'fences'}", "action: 'fences' (must be one of ack, add-master, ");
        assertRejected("{'action':'fence','group':'shop','by':'me','reason':'x'}", "member: missing (fence needs it)");
        assertRejected(
                "{'action':'fence','group':'shop','member':'b','by':'me','reason':'x','forMillis':5}",
                "unknown field 'forMillis' (fence has group, member, onEpoch, by, reason)");
        assertRejected(
                "{'action':'promote','group':'shop','member':'b','acceptDataLoss':'yes','by':'me','reason':'x'}",
                "acceptDataLoss: \"yes\" (must be true or false)");
        assertRejected(
                "{'action':'pause','forMillis':-1,'by':'me','reason':'x'}",
                "forMillis: -1 (must be a whole number, 0 or more)");
        assertRejected(
                "{'action':'ack','group':'a\\u0007','by':'me','reason':'x'}", "group: must be at most 1000 characters");
        assertRejected("{'action':'evacuate','by':'me','reason':'x'}", "site: missing (evacuate needs it)");
        assertRejected(
                "{'action':'set-endpoints','group':'web','endpoints':{'mode':'all'},'by':'me','reason':'x'}",
                "endpoints: ttlSeconds: missing (set-endpoints needs it)");
        assertRejected(
                "{'action':'set-policy','group':'shop','policy':{'lag':3},'by':'me','reason':'x'}",
                "policy: unknown field 'lag' (set-policy has durability, ");
    }
}
