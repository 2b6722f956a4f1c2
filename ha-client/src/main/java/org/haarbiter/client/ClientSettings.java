package org.haarbiter.client;

import java.sql.SQLException;
import java.sql.SQLNonTransientException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The validated parameters of a connection, as its driver has read them from the URL and the properties. */
final class ClientSettings {
    static final List<String> NAMES =
            List.of("haMasters", "haGroup", "haPassword", "haCluster", "haWaitMillis", "haCommitTable");

    /** The {@code sentinel} port that {@code ha-master init} chooses. */
    private static final int MASTER_PORT = 7601;

    /**
     * Longer than a failover that waits for the lease of the default timing profile, and shorter than HikariCP's
     * timeout.
     */
    private static final String DEFAULT_WAIT_MILLIS = "10000";

    /** The host of the URL, which the server's certificate must name. */
    final Endpoint name;

    final List<Endpoint> masters = new ArrayList<>();
    final String group;
    final @Nullable String password;

    /** The pins of the cluster's CAs; empty if the masters are not authenticated. */
    final List<String> clusterPins;

    final int waitMillis;
    final @Nullable String commitTable;

    private final Map<String, String> own = new TreeMap<>();

    ClientSettings(Endpoint name, Properties parameters) throws SQLException {
        this.name = name;
        for (String key : parameters.stringPropertyNames()) {
            if (isOwn(key)) {
                own.put(key, parameters.getProperty(key));
            }
        }
        for (String master : read("haMasters", "", "(?s).+", "the masters' sentinel addresses")
                .split(",", -1)) {
            masters.add(Endpoint.parse("Each address in haMasters", master.strip(), MASTER_PORT));
        }
        String label = name.host.split("\\.", 2)[0];
        group = read(
                "haGroup",
                label.endsWith("-rw") || label.endsWith("-ro") ? label.substring(0, label.length() - 3) : "",
                "[A-Za-z0-9][\\w.-]{0,62}",
                "the group's name, unless the URL's host begins with GROUP-rw or GROUP-ro");
        password = own.get("haPassword");
        clusterPins = own.containsKey("haCluster") ? pins(own.get("haCluster")) : List.of();
        waitMillis = Integer.parseInt(read("haWaitMillis", DEFAULT_WAIT_MILLIS, "[1-9]\\d{2,5}", "100 to 999999"));
        // With its database, because a session may change its default one.
        commitTable = own.containsKey("haCommitTable")
                ? read("haCommitTable", "", "[\\w$-]+\\.[\\w$-]+", "DATABASE.TABLE")
                : null;
    }

    private static List<String> pins(String text) throws SQLException {
        if (!text.matches("[0-9a-f]{40}(,[0-9a-f]{40})*")) {
            // Not quoted, because it may be a whole join token.
            throw invalid("haCluster must be 40 hexadecimal digits, as 'hactl group show' prints them, or several such"
                    + " pins separated by commas; got " + text.length() + " characters.");
        }
        return List.of(text.split(",", -1));
    }

    private static boolean isOwn(String key) throws SQLException {
        // MariaDB Connector/J has a parameter haMode.
        boolean prefixed = key.matches("ha(?!Mode$)[A-Z].*") || NAMES.stream().anyMatch(key::equalsIgnoreCase);
        if (prefixed && !NAMES.contains(key)) {
            throw invalid("The parameter " + key + " is unknown; expected one of " + NAMES + ".");
        }
        return prefixed;
    }

    private String read(String key, String defaultValue, String pattern, String expected) throws SQLException {
        String value = own.getOrDefault(key, defaultValue);
        if (!value.matches(pattern)) {
            throw invalid(key + " must be " + expected + ", got '" + value + "'.");
        }
        return value;
    }

    static SQLException invalid(String message) {
        return new SQLNonTransientException(message, "HY024");
    }
}
