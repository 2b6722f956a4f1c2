package org.haarbiter.client;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.sql.Driver;
import java.sql.SQLException;
import java.sql.SQLNonTransientException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The validated URL and properties of a connection. A property overrides the URL's parameter. No error quotes the URL,
 * which may hold a password.
 */
final class ClientSettings {
    static final List<String> NAMES =
            List.of("haMasters", "haGroup", "haPassword", "haCluster", "haWaitMillis", "haCommitTable");

    private static final Pattern URL =
            Pattern.compile("(mysql|mariadb)://([^/?,@()]+)(/[^?]*)?(?:\\?(.*))?", Pattern.DOTALL);

    /** The {@code sentinel} port that {@code ha-master init} chooses. */
    private static final int MASTER_PORT = 7601;

    /**
     * Longer than a failover that waits for the lease of the default timing profile, and shorter than HikariCP's
     * timeout.
     */
    private static final String DEFAULT_WAIT_MILLIS = "10000";

    final Driver driver;
    final String driverUrl;

    /** The host of the URL, which the server's certificate must name. */
    final Endpoint name;

    final List<Endpoint> masters = new ArrayList<>();
    final String group;
    final @Nullable String password;

    /** The pins of the cluster's CAs; empty if the masters are not authenticated. */
    final List<String> clusterPins;

    final long waitMillis;
    final @Nullable String commitTable;

    private final Properties driverProperties = new Properties();
    private final Map<String, String> own = new TreeMap<>();

    ClientSettings(String url, Properties info) throws SQLException {
        Matcher parts = URL.matcher(url.substring(HaDriver.URL_PREFIX.length()));
        if (!parts.matches()) {
            throw invalid(
                    "The URL must be jdbc:ha:mysql://HOST[:PORT]/DATABASE?haMasters=..., or the same with mariadb,"
                            + " and have one host.");
        }
        StringJoiner query = new StringJoiner("&", "?", "").setEmptyValue("");
        for (String parameter : (parts.group(4) == null ? "" : parts.group(4)).split("&", -1)) {
            String[] pair = parameter.split("=", 2);
            if (isOwn(pair[0])) {
                own.put(pair[0], decode(pair[0], pair.length == 2 ? pair[1] : ""));
            } else if (!parameter.isEmpty()) {
                query.add(parameter);
            }
        }
        for (String key : info.stringPropertyNames()) {
            if (isOwn(key)) {
                own.put(key, info.getProperty(key));
            } else {
                driverProperties.setProperty(key, info.getProperty(key));
            }
        }
        // Some drivers accept values that are not strings.
        info.forEach((key, value) -> {
            if (!(value instanceof String)) {
                driverProperties.put(key, value);
            }
        });
        boolean mysql = parts.group(1).equals("mysql");
        driver = load(mysql ? "com.mysql.cj.jdbc.Driver" : "org.mariadb.jdbc.Driver");
        driverUrl = "jdbc:" + parts.group(1) + "://" + parts.group(2) + (parts.group(3) == null ? "/" : parts.group(3))
                + query;
        // By name: each class needs its own driver.
        driverProperties.setProperty(
                "socketFactory", "org.haarbiter.client." + (mysql ? "MysqlSocketFactory" : "MariadbSocketFactory"));
        name = Endpoint.parse("The URL's host", parts.group(2), 3306);
        for (String master : read("haMasters", "", "(?s).+", "the masters' sentinel addresses")
                .split(",", -1)) {
            masters.add(Endpoint.parse("Each address in haMasters", master.strip(), MASTER_PORT));
        }
        String label = name.host.split("\\.", 2)[0];
        group = read(
                "haGroup",
                label.endsWith("-rw") ? label.substring(0, label.length() - 3) : "",
                "[A-Za-z0-9][\\w.-]{0,62}",
                "the group's name, unless the URL's host begins with GROUP-rw");
        password = own.get("haPassword");
        clusterPins = own.containsKey("haCluster") ? pins(own.get("haCluster")) : List.of();
        waitMillis = Long.parseLong(read("haWaitMillis", DEFAULT_WAIT_MILLIS, "[1-9]\\d{2,5}", "100 to 999999"));
        // With its database, because a session may change its default one.
        commitTable = own.containsKey("haCommitTable")
                ? "`"
                        + read("haCommitTable", "", "[\\w$-]+\\.[\\w$-]+", "DATABASE.TABLE")
                                .replace(".", "`.`") + "`"
                : null;
    }

    /** The properties for the server's driver, which make it connect to this address whatever its URL says. */
    Properties propertiesFor(Endpoint server) {
        Properties properties = new Properties();
        properties.putAll(driverProperties);
        properties.setProperty(ServerConnection.SERVER_PROPERTY, server.toString());
        return properties;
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
        if (key.equalsIgnoreCase("socketFactory")) {
            throw invalid("socketFactory must not be set, because ha-client has its own.");
        }
        boolean prefixed = (key.length() > 2 && key.startsWith("ha") && Character.isUpperCase(key.charAt(2)))
                || NAMES.stream().anyMatch(key::equalsIgnoreCase);
        if (prefixed && !NAMES.contains(key)) {
            throw invalid("The parameter " + key + " is unknown; expected one of " + NAMES + ".");
        }
        return prefixed;
    }

    private static String decode(String key, String value) throws SQLException {
        try {
            return URLDecoder.decode(value.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            // Its message quotes the value.
            throw invalid(key + " has an invalid escape sequence; write % as %25.");
        }
    }

    private String read(String key, String defaultValue, String pattern, String expected) throws SQLException {
        String value = own.getOrDefault(key, defaultValue);
        if (!value.matches(pattern)) {
            throw invalid(key + " must be " + expected + ", got '" + value + "'.");
        }
        return value;
    }

    private static Driver load(String className) throws SQLException {
        try {
            return Class.forName(className)
                    .asSubclass(Driver.class)
                    .getConstructor()
                    .newInstance();
        } catch (ReflectiveOperationException e) {
            throw new SQLNonTransientException("The driver " + className + " must be on the class path.", "HY000", e);
        }
    }

    static SQLException invalid(String message) {
        return new SQLNonTransientException(message, "HY024");
    }
}
