package org.haarbiter.testkit.chaos;

import java.io.IOException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestTopology;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.BankApplication;
import org.haarbiter.testkit.workload.BankApplication.Attempt;

/**
 * A {@link BankApplication} in each client site, which lets {@code ha-client} resolve its lost commits. Each site has
 * another driver.
 */
final class SiteBanks implements AutoCloseable {
    static final SiteBanks NONE = new SiteBanks(List.of());

    private static final List<String> DRIVERS = List.of("mysql", "mariadb");
    private static final int ACCOUNTS = 5_000;
    private static final int TRANSFERS_PER_SECOND = 40;

    private final List<BankApplication> banks;

    private SiteBanks(List<BankApplication> banks) {
        this.banks = banks;
    }

    static SiteBanks start(TestCluster cluster, SqlServer primary) throws IOException {
        try {
            BankApplication.createTables(primary, ACCOUNTS);
            primary.executeAsRoot("SET sql_log_bin=1", "DELETE FROM app.ha_commits");
        } catch (SQLException e) {
            throw new IOException("cannot create the bank's tables: " + e.getMessage(), e);
        }
        List<BankApplication> banks = new ArrayList<>();
        for (String site : TestTopology.CLIENT_SITES) {
            // The masters accept any password. Equal settings would share connections from another host's network
            // namespace.
            String url = cluster.clientUrl(DRIVERS.get(banks.size()))
                    + BankApplication.COMMIT_TABLE_OPTION + "&haPassword=" + site
                    + cluster.spec().workDir().getFileName();
            banks.add(new BankApplication(url, cluster.topology().clientHost(site), TRANSFERS_PER_SECOND, ACCOUNTS));
        }
        return new SiteBanks(banks);
    }

    void awaitCommits(int count, Duration timeout) {
        banks.forEach(bank -> bank.awaitCommits(count, timeout));
    }

    /** Describes each application that commits nothing from now on. */
    List<String> checkServed(Duration timeout) {
        long now = System.nanoTime();
        return banks.stream()
                .filter(bank ->
                        !Polling.becomesTrue(timeout, Duration.ofMillis(100), () -> bank.committedSince(now) > 0))
                .map(bank -> "an application with ha-client is not served by a healthy group: " + bank.errors())
                .toList();
    }

    /** Returns the answers that the primary's data contradicts, and notes how many answers there were. */
    List<String> verify(SqlServer primary, Consumer<String> notes) throws IOException {
        List<String> differences = new ArrayList<>();
        for (BankApplication bank : banks) {
            differences.addAll(bank.verify(primary));
        }
        Map<BankApplication.Outcome, Long> outcomes = banks.stream()
                .flatMap(bank -> bank.attempts().stream())
                .collect(Collectors.groupingBy(Attempt::outcome, TreeMap::new, Collectors.counting()));
        try {
            notes.accept("ha-client: " + outcomes + "; lost commits looked up: "
                    + primary.queryAsRoot("SELECT COALESCE(SUM(checks), 0) FROM app.ha_commits"));
        } catch (SQLException e) {
            throw new IOException("cannot read the commit table: " + e.getMessage(), e);
        }
        return differences;
    }

    @Override
    public void close() {
        banks.forEach(BankApplication::close);
    }
}
