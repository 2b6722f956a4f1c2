package org.haarbiter.agent.engine.mysql.rebuild;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.jspecify.annotations.Nullable;

/**
 * The errant transactions in a MariaDB server's binary logs. Within a domain the history is linear, with increasing
 * sequence numbers. Everything after the newest GTID that this server shares with the primary is errant.
 */
public final class MariadbErrantTransactions implements ErrantTransactionExporter.Selection {
    private static final Pattern GTID = Pattern.compile("#\\d{6} .*\\tGTID (\\d+-\\d+-\\d+)(\\s.*)?");

    /** By domain: the newest GTID that both servers have, and the newest GTID of this server. */
    private final TreeMap<Long, Gtid> forkPoints = new TreeMap<>();

    private final TreeMap<Long, Gtid> heads = new TreeMap<>();

    private record Gtid(long domain, long server, long sequence) {
        @Override
        public String toString() {
            return domain + "-" + server + "-" + sequence;
        }
    }

    /**
     * Compares this server's history with the primary's.
     *
     * @param primary the primary's position
     * @param logged the newest GTID of each domain and server in the binary logs
     * @param applied the newest GTID of each domain that came by replication
     */
    public MariadbErrantTransactions(MariadbGtidSet primary, MariadbGtidSet logged, MariadbGtidSet applied) {
        List<Gtid> primaryGtids = gtids(primary);
        // An operator may have set a domain in gtid_slave_pos for which no server has a transaction.
        Set<Long> activeDomains = Stream.concat(gtids(logged).stream(), primaryGtids.stream())
                .map(Gtid::domain)
                .collect(Collectors.toSet());
        for (Gtid local : gtids(logged.union(applied))) {
            if (activeDomains.contains(local.domain())) {
                heads.merge(local.domain(), local, MariadbErrantTransactions::newer);
            }
        }
        for (Gtid local : gtids(logged)) {
            for (Gtid remote : primaryGtids) {
                if (local.domain() == remote.domain() && local.server() == remote.server()) {
                    forkPoints.merge(
                            local.domain(),
                            local.sequence() < remote.sequence() ? local : remote,
                            MariadbErrantTransactions::newer);
                }
            }
        }
        // A server restored from a backup has no earlier history in its binary logs, only this position.
        for (Gtid local : gtids(applied)) {
            for (Gtid remote : primaryGtids) {
                if (local.domain() == remote.domain()
                        && local.server() == remote.server()
                        && local.sequence() <= remote.sequence()) {
                    forkPoints.merge(local.domain(), local, MariadbErrantTransactions::newer);
                }
            }
        }
        heads.forEach((domain, head) -> forkPoints.putIfAbsent(domain, new Gtid(domain, head.server(), 0)));
        forkPoints.keySet().retainAll(heads.keySet());
    }

    private static Gtid newer(Gtid a, Gtid b) {
        return a.sequence() >= b.sequence() ? a : b;
    }

    private static List<Gtid> gtids(MariadbGtidSet position) {
        List<Gtid> gtids = new ArrayList<>();
        for (String text :
                position.isEmpty() ? new String[0] : position.toString().split(",", -1)) {
            gtids.add(toGtid(text));
        }
        return gtids;
    }

    private static Gtid toGtid(String text) {
        String[] fields = text.split("-", -1);
        return new Gtid(Long.parseLong(fields[0]), Long.parseLong(fields[1]), Long.parseLong(fields[2]));
    }

    private boolean hasErrant(long domain) {
        return head(domain).sequence() > forkPoint(domain).sequence();
    }

    private Gtid head(long domain) {
        return java.util.Objects.requireNonNull(heads.get(domain));
    }

    private Gtid forkPoint(long domain) {
        return java.util.Objects.requireNonNull(forkPoints.get(domain));
    }

    public boolean isEmpty() {
        return heads.keySet().stream().noneMatch(this::hasErrant);
    }

    @Override
    public String program() {
        return "mariadb-binlog";
    }

    @Override
    public List<String> options() {
        String start = forkPoints.keySet().stream()
                .map(domain -> hasErrant(domain) ? forkPoint(domain) : head(domain))
                .map(Gtid::toString)
                .collect(Collectors.joining(","));
        return List.of("-vv", "--gtid-strict-mode=0", "--start-position=" + start);
    }

    @Override
    public String key() {
        return heads.keySet().stream()
                .filter(this::hasErrant)
                .map(domain -> "after " + forkPoint(domain) + " to " + head(domain))
                .collect(Collectors.joining(", "));
    }

    @Override
    public @Nullable String previousGtids(List<String> lines) {
        StringBuilder list = null;
        for (String line : lines) {
            int start = line.indexOf("Gtid list [");
            if (list == null && start < 0) {
                continue;
            }
            list = (list == null ? new StringBuilder() : list)
                    .append(start < 0 ? line.replaceFirst("^#", "") : line.substring(start + "Gtid list [".length()));
            int end = list.indexOf("]");
            if (end >= 0) {
                return list.substring(0, end).replace(" ", "");
            }
        }
        return null;
    }

    @Override
    public boolean isDisjointFrom(String previousGtids) {
        for (Gtid newest : gtids(MariadbGtidSet.parse(previousGtids))) {
            Gtid fork = forkPoints.get(newest.domain());
            if (fork != null && hasErrant(newest.domain()) && newest.sequence() > fork.sequence()) {
                return false;
            }
        }
        return true;
    }

    @Override
    public @Nullable String parseGtid(String line) {
        Matcher matcher = GTID.matcher(line);
        return matcher.matches() ? matcher.group(1) : null;
    }

    @Override
    public String domain(String gtid) {
        return gtid.substring(0, gtid.indexOf('-'));
    }

    @Override
    public String verifiedPositions(ErrantTransactionExporter.Summary summary) throws EngineException {
        List<String> positions = new ArrayList<>();
        for (Map.Entry<Long, Gtid> entry : heads.entrySet()) {
            if (hasErrant(entry.getKey())) {
                String domain = entry.getKey().toString();
                String first = summary.first().get(domain);
                String last = summary.last().get(domain);
                if (first == null
                        || last == null
                        || !last.equals(entry.getValue().toString())) {
                    throw new EngineException("exporting the errant transactions " + key()
                            + ": the binary logs contain domain " + domain + " only up to " + last);
                }
                positions.add(first + ".." + last);
            }
        }
        return String.join(",", positions);
    }
}
