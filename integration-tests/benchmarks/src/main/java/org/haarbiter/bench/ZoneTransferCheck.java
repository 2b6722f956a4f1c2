package org.haarbiter.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.server.AuthoritativeServer;
import org.haarbiter.dns.server.DnsServerSettings;
import org.haarbiter.dns.server.RecordData;
import org.haarbiter.dns.server.RecordSet;
import org.haarbiter.dns.server.RecordType;
import org.haarbiter.dns.server.Staleness;
import org.haarbiter.dns.server.TsigKey;
import org.haarbiter.dns.server.ZoneContents;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.ServerBinaries;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.SOARecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/**
 * Checks that real BIND, Knot and PowerDNS secondaries transfer the zone from the embedded DNS server and pick up its
 * changes.
 */
final class ZoneTransferCheck {

    private static final String SECRET = "aGEtYXJiaXRlciB0cmlhbHMgb25seSwgbm8gcmVhbCBrZXk=";
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);
    private static final int CHANGES = 50;

    private record Secondary(String name, HostPort address, ChildProcess process) {}

    private ZoneTransferCheck() {}

    /** Runs the checks, and passes each check's name and failure message (null on success) to the callback. */
    static void run(Path workDir, BiConsumer<String, @Nullable String> check) throws IOException {
        HostPort primary = DnsServerUnderTest.freeAddress();
        HostPort bind = DnsServerUnderTest.freeAddress();
        HostPort knot = DnsServerUnderTest.freeAddress();
        HostPort powerDns = DnsServerUnderTest.freeAddress();
        DnsServerSettings defaults = DnsServerSettings.defaults(primary, List.of(DnsTestZone.ZONE));
        DnsServerSettings.Zone zoneSettings = new DnsServerSettings.Zone(
                List.of("k1"),
                List.of(),
                List.of(
                        new DnsServerSettings.Secondary(bind, "k1"),
                        new DnsServerSettings.Secondary(knot, "k1"),
                        new DnsServerSettings.Secondary(powerDns, "k1")));
        DnsServerSettings settings = new DnsServerSettings(
                defaults.listen(),
                1,
                "bench",
                new TreeMap<>(Map.of(DnsTestZone.ZONE, zoneSettings)),
                new TreeMap<>(Map.of("k1", new TsigKey("k1", "hmac-sha256", SECRET))),
                defaults.rateLimit(),
                new DnsServerSettings.TcpLimits(100, 100, 10_000),
                "",
                DnsTestZone.REGIONS,
                Files.write(workDir.resolve("regions"), new DnsTestZone(40).regionLines()),
                defaults.clientSubnetFrom());
        List<Secondary> secondaries = new ArrayList<>();
        try (AuthoritativeServer server = new AuthoritativeServer(settings, () -> new Staleness(1, 0))) {
            server.start();
            ZoneContents contents = new DnsTestZone(4_000).contents(1);
            server.serve(contents);
            secondaries.add(bind(workDir.resolve("bind-secondary"), bind, primary));
            secondaries.add(knot(workDir.resolve("knot-secondary"), knot, primary));
            for (Secondary secondary : secondaries) {
                secondary.process().start();
            }
            for (Secondary secondary : secondaries) {
                check.accept(
                        secondary.name() + " as a secondary transfers the zone of 4,000 names, signed (AXFR, TSIG)",
                        awaitSerial(() -> serial(secondary) == 1, secondary, 1));
            }
            long fullTransfers = server.metrics().transfers().full();
            for (int i = 1; i <= CHANGES; i++) {
                contents = contents.next(1 + i)
                        .put("group00001-rw", addresses("10.252.0." + i))
                        .build();
                server.serve(contents);
            }
            long lastSerial = contents.serial();
            for (Secondary secondary : secondaries) {
                check.accept(
                        secondary.name() + " follows " + CHANGES + " changes (NOTIFY)",
                        awaitSerial(() -> serial(secondary) == lastSerial, secondary, lastSerial));
            }
            long extraFullTransfers = server.metrics().transfers().full() - fullTransfers;
            check.accept(
                    "the changes were transferred incrementally (IXFR)",
                    extraFullTransfers == 0 ? null : extraFullTransfers + " further full transfers (must be none)");
            // Start PowerDNS after the IXFR check, because it does a full transfer for every change.
            Secondary powerDnsSecondary = powerDns(workDir.resolve("powerdns-secondary"), powerDns, primary);
            secondaries.add(powerDnsSecondary);
            powerDnsSecondary.process().start();
            server.serve(contents.next(lastSerial + 1).build());
            check.accept(
                    "PowerDNS as a secondary transfers the zone, signed (AXFR, TSIG)",
                    awaitSerial(() -> serial(powerDnsSecondary) == lastSerial + 1, powerDnsSecondary, lastSerial + 1));
            server.serve(contents.next(lastSerial + 2).build());
            for (Secondary secondary : secondaries) {
                check.accept(
                        secondary.name() + " follows the last change (NOTIFY)",
                        awaitSerial(() -> serial(secondary) == lastSerial + 2, secondary, lastSerial + 2));
            }
            check.accept(
                    "every notification was acknowledged",
                    awaitCondition(() -> server.secondaries().stream()
                            .allMatch(state -> state.acknowledgedSerial() == lastSerial + 2)));
        } finally {
            for (Secondary secondary : secondaries) {
                secondary.process().close();
            }
        }
    }

    private static RecordSet addresses(String address) {
        return new RecordSet(RecordType.A, 1, List.of(new RecordData.Host(address)));
    }

    private static @Nullable String awaitSerial(BooleanSupplier condition, Secondary secondary, long serial) {
        return awaitCondition(condition) == null
                ? null
                : "it has serial " + serial(secondary) + " after 30 s (must be " + serial + "); its log ends with:\n"
                        + secondary.process().logTail();
    }

    private static @Nullable String awaitCondition(BooleanSupplier condition) {
        long deadline = System.nanoTime() + TIMEOUT_NANOS;
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - deadline > 0) {
                return "timed out after 30 s";
            }
            LockSupport.parkNanos(5_000_000);
        }
        return null;
    }

    private static long serial(Secondary secondary) {
        try {
            Message query =
                    Message.newQuery(Record.newRecord(Name.fromConstantString(DnsTestZone.ZONE), Type.SOA, DClass.IN));
            Message response = new Message(DnsExchange.tcp(secondary.address(), query.toWire()));
            for (Record record : response.getSection(Section.ANSWER)) {
                if (record instanceof SOARecord soa) {
                    return soa.getSerial();
                }
            }
            return -1;
        } catch (IOException e) {
            return -1; // still starting; the caller retries until its timeout
        }
    }

    private static Secondary bind(Path workDir, HostPort address, HostPort primary) throws IOException {
        Path conf = Files.createDirectories(workDir).resolve("named.conf");
        Files.writeString(
                conf, """
                options {
                  directory "%s"; pid-file none; session-keyfile "%s/session.key";
                  listen-on port %d { 127.0.0.1; }; listen-on-v6 { none; };
                  recursion no; dnssec-validation no; empty-zones-enable no; notify no; serial-query-rate 1000;
                };
                controls { };
                key k1 { algorithm hmac-sha256; secret "%s"; };
                zone "%s" { type secondary; file "copy"; primaries { 127.0.0.1 port %d key k1; }; };
                """.formatted(workDir, workDir, address.port(), SECRET, DnsTestZone.ZONE, primary.port()));
        List<String> command =
                List.of(ServerBinaries.bind().path().toString(), "-g", "-4", "-n", "1", "-c", conf.toString());
        return new Secondary("BIND", address, new ChildProcess("BIND", Host.local(), command, workDir.resolve("log")));
    }

    private static Secondary knot(Path workDir, HostPort address, HostPort primary) throws IOException {
        Path conf = Files.createDirectories(workDir).resolve("knot.conf");
        Files.writeString(conf, """
                server:
                    listen: 127.0.0.1@%1$d
                    rundir: "%2$s"
                    user: "%3$s"
                    udp-workers: 1
                    tcp-workers: 1
                    background-workers: 1
                log:
                  - target: stdout
                    any: info
                database:
                    storage: "%2$s"
                key:
                  - id: k1
                    algorithm: hmac-sha256
                    secret: %4$s
                remote:
                  - id: arbiter
                    address: 127.0.0.1@%5$d
                    key: k1
                acl:
                  - id: arbiter
                    address: 127.0.0.1
                    key: k1
                    action: notify
                zone:
                  - domain: %6$s
                    storage: "%2$s"
                    master: arbiter
                    acl: arbiter
                """.formatted(
                address.port(), workDir, System.getProperty("user.name"), SECRET, primary.port(), DnsTestZone.ZONE));
        List<String> command = List.of(DnsServerUnderTest.findProgram("HA_KNOTD", "knotd"), "-c", conf.toString());
        return new Secondary("Knot", address, new ChildProcess("Knot", Host.local(), command, workDir.resolve("log")));
    }

    private static Secondary powerDns(Path workDir, HostPort address, HostPort primary) throws IOException {
        String zone = DnsTestZone.ZONE.substring(0, DnsTestZone.ZONE.length() - 1);
        DnsServerUnderTest.createPowerDnsDatabase(
                Files.createDirectories(workDir), """
                INSERT INTO tsigkeys (name, algorithm, secret) VALUES ('k1', 'hmac-sha256', '%1$s');
                INSERT INTO domains (id, name, type, master) VALUES (1, '%2$s', 'SLAVE', '%3$s');
                INSERT INTO domainmetadata (domain_id, kind, content) VALUES (1, 'AXFR-MASTER-TSIG', 'k1');
                """.formatted(SECRET, zone, primary));
        Files.writeString(workDir.resolve("pdns.conf"), """
                launch=gsqlite3
                gsqlite3-database=%1$s/zone.sqlite3
                local-address=127.0.0.1
                local-port=%2$d
                socket-dir=%1$s
                secondary=yes
                cache-ttl=0
                query-cache-ttl=0
                negquery-cache-ttl=0
                security-poll-suffix=
                """.formatted(workDir, address.port()));
        return new Secondary(
                "PowerDNS",
                address,
                new ChildProcess(
                        "PowerDNS", Host.local(), DnsServerUnderTest.powerDnsCommand(workDir), workDir.resolve("log")));
    }
}
