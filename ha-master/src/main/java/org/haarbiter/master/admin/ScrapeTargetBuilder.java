package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.api.ScrapeTarget;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.AgentMetricsAddress;

/** Lists the masters and agents for Prometheus. Use it on the master's loop thread only. */
public final class ScrapeTargetBuilder {
    private ScrapeTargetBuilder() {}

    /**
     * The targets that this master knows, with or without a leader. Every master must give a target the same labels, or
     * Prometheus would scrape it once for each.
     */
    public static List<ScrapeTarget> build(Arbiter arbiter, MasterInfo masterInfo, long nowNanos) {
        String cluster = masterInfo.cluster();
        List<ScrapeTarget> targets = new ArrayList<>();
        // A master has no label 'site', because some of its metrics have their own.
        masterInfo.masters().stream()
                .filter(master -> !master.admin().isEmpty())
                .forEach(master -> targets.add(target(master.admin(), Map.of("job", "ha-master", "cluster", cluster))));
        for (String group : arbiter.groups()) {
            for (AgentMetricsAddress agent : arbiter.metricsAddresses(group, nowNanos)) {
                targets.add(target(
                        agent.address().toString(),
                        Map.of(
                                "job",
                                "ha-agent",
                                "cluster",
                                cluster,
                                "group",
                                group,
                                "member",
                                agent.member(),
                                // A dead member's address may now be another agent's, which then rejects the scrape.
                                "__param_agent",
                                group + "/" + agent.member(),
                                "site",
                                agent.site())));
            }
        }
        return targets;
    }

    private static ScrapeTarget target(String address, Map<String, String> labels) {
        return new ScrapeTarget(List.of(address), new TreeMap<>(labels));
    }
}
