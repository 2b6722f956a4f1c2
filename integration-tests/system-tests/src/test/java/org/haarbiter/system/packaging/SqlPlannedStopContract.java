package org.haarbiter.system.packaging;

import org.haarbiter.system.SharedResources;

/** A SQL group whose binary logs are on a disk of their own. */
abstract class SqlPlannedStopContract extends PlannedStopContract {
    SqlPlannedStopContract(SharedResources shared, String engine) {
        super(shared, engine, "orders", "protect-mariadb.md", TutorialSqlClientMain.class);
    }

    @Override
    final void startServers() throws Exception {
        hosts().onAll(n -> {
            run(n, "chown mysql: " + disk(n));
            hosts().runSqlFixture(n, unit + " " + n + " " + disk(n) + "/");
        });
        hosts().replicateSql();
    }

    @Override
    final String listWrites() {
        return "mariadb -Ne 'SELECT id FROM shop.orders'";
    }
}
