package org.haarbiter.master.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.Acts;
import org.junit.jupiter.api.Test;

class RequestsTest {
    /** What each field of the acts may hold. */
    private static final Map<String, String> SAMPLES = new TreeMap<>(Map.of(
            "site", "{\"name\":\"north\",\"parallel\":4}",
            "changes", "[{\"member\":\"x\",\"from\":\"a:1\",\"to\":\"b:1\"}]",
            "policy", "{\"priority\":3}",
            "expected", "{\"engine\":\"mysql\",\"positionKind\":\"mysql_gtid\",\"members\":[\"10.0.0.1:3306\"]}",
            "trafficClass", "{\"name\":\"reports\",\"follows\":\"replicas\",\"pins\":[],\"fallBack\":\"\"}",
            "endpoints",
                    "{\"ttlSeconds\":5,\"mode\":\"all\",\"minHealthy\":0,\"check\":{\"kind\":\"tcp\",\"port\":80,\"path\":\"\","
                            + "\"host\":\"\",\"expectedStatus\":0,\"expectedBody\":\"\",\"trusted\":false,\"intervalMillis\":1000,"
                            + "\"timeoutMillis\":500,\"rise\":1,\"fall\":1},\"loads\":{},\"endpoints\":{\"a\":{\"address\":\"10.0.0.1\","
                            + "\"site\":\"\",\"weight\":1,\"order\":0,\"capacity\":0}}}"));

    /** Of every act that there is; whoever adds one and forgets this finds it here. */
    @Test
    void eachActIsACommandOrAboutTheMastersThemselves() throws Exception {
        ObjectMapper json = new ObjectMapper();
        for (Map.Entry<String, Class<? extends Act>> each : Acts.all().entrySet()) {
            ObjectNode request = json.createObjectNode().put(Acts.ACTION, each.getKey());
            for (RecordComponent component : each.getValue().getRecordComponents()) {
                String name = component.getName();
                if (component.getType() == String.class) {
                    request.put(name, "x");
                } else if (name.equals("records")) {
                    request.set(
                            name,
                            json.readTree("{\"name\":\"www\",\"type\":\"A\",\"values\":"
                                    + (each.getKey().startsWith("set") ? "[\"10.0.0.1\"]}" : "[]}")));
                } else if (SAMPLES.containsKey(name)) {
                    request.set(name, json.readTree(SAMPLES.get(name)));
                }
            }
            if (Arrays.asList("pause", "resume").contains(each.getKey())) {
                request.remove("site");
            }
            Act act = Acts.read(request);
            assertThat(act).isInstanceOf(each.getValue());
            if (!(act instanceof Act.OfMaster) && !(act instanceof Act.RepairDns)) {
                assertThat(Requests.command(act).reason()).as(each.getKey()).isEqualTo("x");
            }
        }
    }
}
