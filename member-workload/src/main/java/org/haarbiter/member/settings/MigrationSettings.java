package org.haarbiter.member.settings;

import java.nio.file.Path;
import java.util.Collections;
import java.util.EnumMap;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsSection;
import org.jspecify.annotations.Nullable;

/**
 * The section {@code migration}: how to use the legacy database.
 *
 * @param url its JDBC URL, without a password
 * @param driver the JDBC driver's class name
 * @param driverFile the driver's jar; null if the driver is on the class path
 * @param connections the maximum number of connections per process
 * @param copyRate the maximum number of members that the copy or the comparison reads per second
 * @param statements the SQL of every {@link Query}
 */
public record MigrationSettings(
        String url,
        String driver,
        @Nullable Path driverFile,
        Credentials credentials,
        int connections,
        int copyRate,
        Map<Query, String> statements) {
    /** A named parameter in a statement. PostgreSQL's {@code ::} cast is none. */
    public static final Pattern PARAMETER = Pattern.compile("(?<!:):(member|version|platform|account|after|limit)\\b");

    /** A property, {@code //user:password@host}, or Oracle's {@code user/password@host}. Drivers log the URL. */
    private static final Pattern URL_PASSWORD =
            Pattern.compile("(?i)(password|pwd)\\d?\\s*=|//[^/;?]*:[^/;?]*@|^jdbc:oracle:\\w+:[^/@]+/");

    private static final Pattern SQL = Pattern.compile("(?s).+");

    /** The statements that adapt the service to a legacy schema; conf/member/member-migration.yaml describes each. */
    public enum Query {
        COUNT_MEMBERS(""),
        SELECT_PAGE(":after :limit"),
        SELECT_MEMBER(":member"),
        FIND_ACCOUNT(":account :platform"),
        FIND_DUPLICATES(""),
        INSERT_MEMBER(":member :version"),
        UPDATE_VERSION(":member :version"),
        INSERT_ACCOUNT(":account :member :platform"),
        DELETE_ACCOUNT(":account :member :platform");

        /** In alphabetical order. */
        private final String parameters;

        Query(String parameters) {
            this.parameters = parameters;
        }
    }

    static MigrationSettings read(SettingsSection section) {
        String url = section.string("url");
        section.check(
                url.startsWith("jdbc:") && !URL_PASSWORD.matcher(url).find(),
                "url",
                "not shown",
                "must start with 'jdbc:', and leave the password to 'credentials-file'");
        SettingsSection texts = section.section("statements");
        Map<Query, String> statements = new EnumMap<>(Query.class);
        for (Query query : Query.values()) {
            String key = EnumLabels.kebab(query);
            String sql = texts.string(key, SQL, "an SQL statement");
            String used = PARAMETER
                    .matcher(sql)
                    .results()
                    .map(MatchResult::group)
                    .distinct()
                    .sorted()
                    .collect(Collectors.joining(" "));
            texts.check(
                    !texts.has(key) || used.equals(query.parameters),
                    key,
                    "parameters [" + used + "]",
                    "must be [" + query.parameters + "]");
            statements.put(query, sql);
        }
        return new MigrationSettings(
                url,
                section.string("driver"),
                section.has("driver-file") ? section.path("driver-file") : null,
                Credentials.read(section, "credentials-file", section.path("credentials-file")),
                section.intAt("connections", 16, 2, 100),
                section.intAt("copy-rate", 5_000, 1, 1_000_000),
                Collections.unmodifiableMap(statements));
    }
}
