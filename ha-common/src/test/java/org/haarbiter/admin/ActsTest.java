package org.haarbiter.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import org.junit.jupiter.api.Test;

class ActsTest {
    private static ObjectNode json(String text) throws JsonProcessingException {
        return (ObjectNode) new ObjectMapper().readTree(text.replace('\'', '"'));
    }

    private static void refuses(String text, String sentence) throws JsonProcessingException {
        ObjectNode request = json(text);
        assertThatThrownBy(() -> Acts.read(request))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining(sentence);
    }

    @Test
    void whatIsWrittenIsRead() throws JsonProcessingException {
        Act failover = new Act.Failover("shop", null, true, 7, "me@here", "a drill");
        assertThat(Acts.write(failover))
                .hasToString(
                        json("{'action':'failover','group':'shop','acceptDataLoss':true,'onEpoch':7,'by':'me@here',"
                                        + "'reason':'a drill'}")
                                .toString());
        assertThat(Acts.read(Acts.write(failover))).isEqualTo(failover);
        Act records = new Act.SetRecords(new RecordsChange("www", "A", "", 60, List.of("10.0.0.1")), "me", "new");
        assertThat(Acts.read(Acts.write(records))).isEqualTo(records);
    }

    @Test
    void anUnknownFieldIsRejectedEvenIfItIsEmpty() throws JsonProcessingException {
        refuses(
                "{'action':'fence','group':'shop','member':'b','acceptDataLoss':false,'by':'me','reason':'work'}",
                "unknown field 'acceptDataLoss'");
    }

    @Test
    void aRefusalNamesTheFieldAndWhatItMustBe() throws JsonProcessingException {
        refuses("{'action':'fences'}", "action: 'fences' (must be one of ack, add-master, ");
        refuses("{'action':'fence','group':'shop','by':'me','reason':'x'}", "member: missing (fence needs it)");
        refuses(
                "{'action':'fence','group':'shop','member':'b','by':'me','reason':'x','forMillis':5}",
                "unknown field 'forMillis' (fence has group, member, onEpoch, by, reason)");
        refuses(
                "{'action':'promote','group':'shop','member':'b','acceptDataLoss':'yes','by':'me','reason':'x'}",
                "acceptDataLoss: \"yes\" (must be true or false)");
        refuses(
                "{'action':'pause','forMillis':-1,'by':'me','reason':'x'}",
                "forMillis: -1 (must be a whole number, 0 or more)");
        refuses("{'action':'ack','group':'a\\u0007','by':'me','reason':'x'}", "group: must be at most 1000 characters");
        refuses("{'action':'evacuate','by':'me','reason':'x'}", "site: missing (evacuate needs it)");
        refuses(
                "{'action':'set-endpoints','group':'web','endpoints':{'mode':'all'},'by':'me','reason':'x'}",
                "endpoints: ttlSeconds: missing (set-endpoints needs it)");
        refuses(
                "{'action':'set-policy','group':'shop','policy':{'lag':3},'by':'me','reason':'x'}",
                "policy: unknown field 'lag' (set-policy has durability, ");
    }
}
