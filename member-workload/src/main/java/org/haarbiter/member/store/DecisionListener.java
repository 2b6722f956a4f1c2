package org.haarbiter.member.store;

import java.sql.Connection;
import java.sql.SQLException;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.migration.core.LoggedRequest;

/** Runs on the connection that has decided a request, before it commits. An exception rolls the transaction back. */
interface DecisionListener {
    void onDecided(Connection connection, Shard shard, LoggedRequest request) throws SQLException;
}
