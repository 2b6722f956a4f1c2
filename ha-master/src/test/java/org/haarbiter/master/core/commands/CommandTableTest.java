package org.haarbiter.master.core.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.junit.jupiter.api.Test;

class CommandTableTest {
    /** A sample value for each command field. */
    private static final Map<String, String> SAMPLES = new TreeMap<>(Map.of(
            "site", "{\"name\":\"north\",\"parallel\":4}",
            "changes", "[{\"member\":\"x\",\"from\":\"a:1\",\"to\":\"b:1\"}]",
            "settings", "{\"durability\":\"available\"}",
            "policy", "{\"priority\":3}",
            "trafficClass", "{\"name\":\"reports\",\"target\":\"replicas\",\"pins\":[],\"fallback\":\"\"}",
            "endpoints",
                    "{\"ttlSeconds\":5,\"mode\":\"all\",\"minHealthy\":0,\"check\":{\"kind\":\"tcp\",\"port\":80,\"path\":\"\","
                            + "\"host\":\"\",\"expectedStatus\":0,\"expectedBody\":\"\",\"service\":\"\",\"tls\":false,\"verifyCertificate\":false,\"intervalMillis\":1000,"
                            + "\"timeoutMillis\":500,\"rise\":1,\"fall\":1},\"loads\":{},\"endpoints\":{\"a\":{\"address\":\"10.0.0.1\","
                            + "\"site\":\"\",\"weight\":1,\"order\":0,\"capacity\":0}}}"));

    /** Covers every command type, so that a new one without a handler fails here. */
    @Test
    void handlesEveryCommandThatTheCoreDecides() throws Exception {
        ObjectMapper json = new ObjectMapper();
        for (Map.Entry<String, Class<? extends AdminCommand>> entry :
                AdminCommandBinder.typesByAction().entrySet()) {
            ObjectNode request = json.createObjectNode().put(AdminCommandBinder.ACTION, entry.getKey());
            for (RecordComponent component : entry.getValue().getRecordComponents()) {
                String name = component.getName();
                if (component.getType() == String.class) {
                    request.put(name, "x");
                } else if (name.equals("records")) {
                    request.set(
                            name,
                            json.readTree("{\"name\":\"www\",\"type\":\"A\",\"values\":"
                                    + (entry.getKey().startsWith("set") ? "[\"10.0.0.1\"]}" : "[]}")));
                } else if (SAMPLES.containsKey(name)) {
                    request.set(name, json.readTree(SAMPLES.get(name)));
                }
            }
            if (Arrays.asList("pause", "resume").contains(entry.getKey())) {
                request.remove("site");
            }
            if (entry.getKey().equals("create-token")) {
                request.put("id", "0".repeat(8)).put("hash", "0".repeat(64)).put("durationMillis", 1_000);
            }
            if (entry.getKey().equals("add-user")) {
                request.put("role", "viewer").put("hash", "0".repeat(64));
            }
            AdminCommand command = AdminCommandBinder.read(request);
            assertThat(command).isInstanceOf(entry.getValue());
            if (!(command instanceof AdminCommand.MasterScoped)
                    && !(command instanceof AdminCommand.ActivateFormat)
                    && !(command instanceof AdminCommand.RepairDns)
                    && !(command instanceof AdminCommand.SendReport)) {
                assertThatCode(() -> CommandTable.checkArguments(command))
                        .as(entry.getKey())
                        .doesNotThrowAnyException();
            }
        }
    }
}
