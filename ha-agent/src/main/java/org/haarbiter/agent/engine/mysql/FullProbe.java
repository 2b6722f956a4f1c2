package org.haarbiter.agent.engine.mysql;

import org.haarbiter.agent.engine.mysql.client.SelectedRow;

/** The response to {@link SqlObserver#fullProbe}. It changes no state until the observer is given it. */
public record FullProbe(SelectedRow probe, ReplicationRows replication) {}
