package org.haarbiter.master.report;

import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.time.ZoneId;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.tls.TlsContext;
import org.jspecify.annotations.Nullable;

/**
 * The settings of reports. The files that they name are read again for each delivery, except the webhook's URL.
 *
 * @param targetPercent the availability target, at least 50 and less than 100
 * @param zone the time zone in which days begin
 * @param schedules the reports that are sent automatically
 * @param mail null for no mail
 * @param webhook null for no webhook
 */
public record ReportSettings(
        double targetPercent,
        ZoneId zone,
        List<ReportSchedule> schedules,
        @Nullable Mail mail,
        @Nullable Webhook webhook) {

    /** The settings of a file without the section. */
    public static final ReportSettings DEFAULTS = new ReportSettings(99.99, ZoneId.of("UTC"), List.of(), null, null);

    private static final Pattern TARGET = Pattern.compile("[5-9][0-9](\\.[0-9]{1,5})?");
    private static final Pattern SCHEDULE = Pattern.compile("daily|weekly|monthly");
    private static final Pattern ADDRESS =
            Pattern.compile("[A-Za-z0-9_+='-]+(\\.[A-Za-z0-9_+='-]+)*+@[A-Za-z0-9-]+(\\.[A-Za-z0-9-]+)*+");
    private static final String ADDRESS_EXPECTED = "a mail address such as dba@example.com";

    public ReportSettings {
        schedules = List.copyOf(schedules);
    }

    /** How the connection to the SMTP server is encrypted. */
    public enum Encryption {
        STARTTLS,
        TLS,
        NONE
    }

    /**
     * The SMTP server and the addresses.
     *
     * @param credentialsFile null for no login
     * @param caFile the CAs of the server's certificate; null for those of the JDK
     */
    public record Mail(
            HostPort server,
            Encryption encryption,
            @Nullable Path credentialsFile,
            @Nullable Path caFile,
            String from,
            List<String> to) {}

    /**
     * The receiver of the JSON form.
     *
     * @param url only its host and port may be displayed, because the rest often contains a secret
     * @param tokenFile the file with a bearer token; null for none
     * @param caFile the CAs of the server's certificate; null for those of the JDK
     */
    public record Webhook(
            URI url, @Nullable Path tokenFile, @Nullable Path caFile) {
        @Override
        public String toString() {
            return url.getHost() + (url.getPort() < 0 ? "" : ":" + url.getPort());
        }
    }

    /** Reads the section {@code reports}, which may be absent, and records every error in it. */
    public static ReportSettings read(SettingsSection section) {
        List<ReportSchedule> schedules =
                section.strings("schedules", 0, 3, SCHEDULE, "daily, weekly or monthly").stream()
                        .map(name -> ReportSchedule.valueOf(name.toUpperCase(Locale.ROOT)))
                        .toList();
        SettingsSection mail = section.section("mail");
        SettingsSection webhook = section.section("webhook");
        section.check(
                schedules.isEmpty() || mail.isPresent() || webhook.isPresent(),
                "schedules",
                schedules.stream().map(ReportSchedule::label).toList(),
                "requires a 'mail' or 'webhook' section");
        return new ReportSettings(
                Double.parseDouble(section.string(
                        "target",
                        Double.toString(DEFAULTS.targetPercent()),
                        TARGET,
                        "a percentage from 50 to 99.99999")),
                zone(section),
                schedules,
                mail.isPresent() ? mail(mail) : null,
                webhook.isPresent() ? webhook(webhook) : null);
    }

    private static ZoneId zone(SettingsSection section) {
        String name = section.string("time-zone", DEFAULTS.zone().getId());
        try {
            return ZoneId.of(name);
        } catch (DateTimeException e) {
            section.check(false, "time-zone", name, "must be a time zone such as UTC or Asia/Shanghai");
            return DEFAULTS.zone();
        }
    }

    private static Mail mail(SettingsSection section) {
        HostPort server = section.hostPort("server");
        Encryption encryption = section.oneOf("encryption", Encryption.STARTTLS);
        Path credentials = section.has("credentials-file") ? section.path("credentials-file") : null;
        if (credentials != null) {
            var _ = Credentials.read(section, "credentials-file", credentials);
            section.check(
                    encryption != Encryption.NONE,
                    "encryption",
                    "none",
                    "must be starttls or tls with credentials-file, because the password could be intercepted");
        }
        return new Mail(
                server,
                encryption,
                credentials,
                caFile(section, encryption != Encryption.NONE),
                section.string("from", ADDRESS, ADDRESS_EXPECTED),
                section.strings("to", 1, 100, ADDRESS, ADDRESS_EXPECTED));
    }

    private static Webhook webhook(SettingsSection section) {
        Path urlFile = section.path("url-file");
        URI url = null;
        try {
            url = parseUrl(OwnerOnlyFile.read(urlFile).strip());
            section.check(url != null, "url-file", urlFile, "must contain an http or https URL without a user name");
        } catch (SettingsException e) {
            section.check(false, "url-file", urlFile, "must contain the URL: " + e.getMessage());
        }
        boolean encrypted = url == null || url.getScheme().equals("https");
        Path token = section.has("token-file") ? section.path("token-file") : null;
        if (token != null) {
            section.check(
                    encrypted, "token-file", token, "requires an https URL, because the token could be intercepted");
            try {
                var _ = WebhookChannel.readToken(token);
            } catch (SettingsException e) {
                section.check(false, "token-file", token, "must contain a bearer token: " + e.getMessage());
            }
        }
        return new Webhook(url == null ? URI.create("https://invalid") : url, token, caFile(section, encrypted));
    }

    private static @Nullable URI parseUrl(String text) {
        try {
            URI url = new URI(text);
            boolean http = "http".equals(url.getScheme()) || "https".equals(url.getScheme());
            return http && url.getHost() != null && url.getUserInfo() == null && url.getPort() <= 65_535 ? url : null;
        } catch (URISyntaxException e) {
            // Its message repeats the URL.
            return null;
        }
    }

    private static @Nullable Path caFile(SettingsSection section, boolean encrypted) {
        if (!section.has("ca-file")) {
            return null;
        }
        Path file = section.path("ca-file");
        section.check(encrypted, "ca-file", file, "must be omitted without TLS");
        try {
            TlsContext.trustingContext(file);
        } catch (SettingsException e) {
            section.check(false, "ca-file", file, "must contain certificates: " + e.getMessage());
        }
        return file;
    }
}
