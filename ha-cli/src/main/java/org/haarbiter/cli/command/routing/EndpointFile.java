package org.haarbiter.cli.command.routing;

import static org.haarbiter.common.model.text.EnumLabels.kebab;

import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.api.EndpointGroupSpec;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.SettingsSection;

/**
 * Reads the file that defines an endpoint group. See docs/how-to/endpoint-groups.md for all settings and their ranges.
 */
public final class EndpointFile {
    private static final int DEFAULT_TTL_SECONDS = 5;
    private static final int DEFAULT_INTERVAL_MILLIS = 2_000;
    private static final int DEFAULT_TIMEOUT_MILLIS = 1_000;
    private static final int DEFAULT_RISE = 2;
    private static final int DEFAULT_FALL = 3;
    private static final int MAX_INTERVAL_MILLIS = 3_600_000;
    private static final int MAX_COUNT = 100;
    private static final int MAX_WEIGHT = 1_000;
    private static final int MAX_ENDPOINTS = 64;
    private static final long MAX_CAPACITY = 1_000_000_000;

    private EndpointFile() {}

    private enum Mode {
        ALL,
        FIRST
    }

    private enum Certificate {
        ANY,
        TRUSTED
    }

    /**
     * Reads the file.
     *
     * @throws SettingsException with all errors
     */
    static EndpointGroupSpec read(Path file) {
        return SettingsReader.file(file).read(EndpointFile::from);
    }

    public static EndpointGroupSpec from(SettingsSection root) {
        TreeMap<String, EndpointGroupSpec.Endpoint> endpoints = new TreeMap<>();
        for (Map.Entry<String, SettingsSection> entry :
                root.sectionMap("endpoints").entrySet()) {
            endpoints.put(entry.getKey(), endpoint(entry.getValue()));
        }
        root.check(
                !endpoints.isEmpty() && endpoints.size() <= MAX_ENDPOINTS,
                "endpoints",
                endpoints.size(),
                "must be 1 to " + MAX_ENDPOINTS + " named endpoints, each with an address");
        return new EndpointGroupSpec(
                root.intAt("ttl-seconds", DEFAULT_TTL_SECONDS, 0, 86_400),
                kebab(root.oneOf("mode", Mode.ALL)),
                root.intAt("min-healthy", 1, 0, MAX_ENDPOINTS),
                check(root.section("check")),
                loads(root),
                endpoints);
    }

    private static EndpointGroupSpec.Endpoint endpoint(SettingsSection section) {
        return new EndpointGroupSpec.Endpoint(
                section.string("address"),
                section.name("site", ""),
                section.intAt("weight", 1, 1, MAX_WEIGHT),
                section.intAt("order", 0, 0, MAX_WEIGHT),
                section.longAt("capacity", 0, 0, MAX_CAPACITY));
    }

    private static EndpointGroupSpec.Check check(SettingsSection section) {
        CheckKind kind = section.oneOf("kind", CheckKind.class);
        boolean isHttp = kind.isHttp();
        boolean tls = kind.isProtocol() && section.flag("tls", false);
        boolean usesTls = tls || kind == CheckKind.TLS || kind == CheckKind.HTTPS;
        int interval = section.intAt("interval-millis", DEFAULT_INTERVAL_MILLIS, 200, MAX_INTERVAL_MILLIS);
        return new EndpointGroupSpec.Check(
                kind.label(),
                section.intAt("port", 1, 65_535),
                isHttp ? section.string("path", "/") : "",
                usesTls || isHttp || kind == CheckKind.GRPC ? optional(section, "host") : "",
                isHttp && section.has("expected-status") ? section.intAt("expected-status", 100, 599) : 0,
                isHttp ? optional(section, "expected-body") : "",
                kind == CheckKind.GRPC ? optional(section, "service") : "",
                tls,
                usesTls && section.oneOf("certificate", Certificate.ANY) == Certificate.TRUSTED,
                interval,
                section.intAt("timeout-millis", Math.min(DEFAULT_TIMEOUT_MILLIS, interval), 50, interval),
                section.intAt("rise", DEFAULT_RISE, 1, MAX_COUNT),
                section.intAt("fall", DEFAULT_FALL, 1, MAX_COUNT));
    }

    private static TreeMap<String, Long> loads(SettingsSection root) {
        TreeMap<String, Long> loads = new TreeMap<>();
        if (root.has("load")) {
            loads.put("", root.longAt("load", 1, MAX_CAPACITY));
        }
        SettingsSection byRegion = root.section("loads");
        for (String region : root.stringMap("loads").keySet()) {
            loads.put(region, byRegion.longAt(region, 1, MAX_CAPACITY));
        }
        return loads;
    }

    private static String optional(SettingsSection section, String key) {
        return section.has(key) ? section.string(key) : "";
    }
}
