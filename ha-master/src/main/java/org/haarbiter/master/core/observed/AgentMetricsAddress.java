package org.haarbiter.master.core.observed;

import org.haarbiter.common.model.HostPort;

/** Where Prometheus can read the metrics of one of a member's agents. */
public record AgentMetricsAddress(String member, String site, HostPort address) {}
