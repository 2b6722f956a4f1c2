package org.haarbiter.agent.engine.mysql;

import org.haarbiter.agent.engine.mysql.checks.RunningEvents;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.rebuild.RebuildCoordinator;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogFlusher;
import org.haarbiter.agent.engine.mysql.replication.ExternalChannel;
import org.haarbiter.agent.engine.mysql.workarounds.ReaderEvictor;
import org.haarbiter.agent.engine.mysql.workarounds.SemiSyncDriftDetector;
import org.haarbiter.agent.engine.mysql.workarounds.StallResolver;

/** The components that {@link SqlEngine} creates for one server, from which each part of an engine takes its own. */
public record SqlComponents(
        LocalServer local,
        CommandRunner commands,
        FenceRunner fences,
        WriteDrainer drainer,
        ReaderEvictor evictor,
        SqlObserver observer,
        SqlHousekeeper housekeeper,
        RebuildCoordinator rebuilds,
        StallResolver stallResolver,
        SemiSyncDriftDetector driftDetector,
        ExternalChannel externalChannel,
        RelayLogFlusher relayLog,
        RunningEvents runningEvents,
        ServerStarter starter) {}
