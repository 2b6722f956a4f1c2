package org.haarbiter.master.core.observed;

import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.jspecify.annotations.Nullable;

/**
 * Filters a group's heartbeats: accepts them only in sequence order, and from only one agent per server. Confined to
 * the arbiter's thread.
 */
public final class HeartbeatFilter {
    private static final int MAX_ARRIVALS = 256;

    private static final int MAX_CONTENDERS = 8;

    /** What to do with a heartbeat. Only an accepted heartbeat gets a response, and thus a lease. */
    public enum Admission {
        ACCEPT,
        /** Ignore it: it is not known yet whether the previous agent is still running. */
        DEFER,
        /** It comes from a second agent with the same name. */
        REJECT
    }

    private record Arrival(long sequence, long nanos) {}

    /**
     * Another agent process with the same name, attached to a different server process.
     *
     * @param firstNanos the arrival time of its first heartbeat
     * @param provenClone true if it has run at another address, concurrently with the accepted agent, for a full
     *     heartbeat timeout
     */
    private record Contender(long firstNanos, boolean provenClone) {}

    private static final class AgentSession {
        private long session;
        private HostPort address;
        private String instance;
        private boolean exited;
        private long replacedSession;
        private boolean replaced;
        private long sequence;
        private long arrivedNanos;
        private long term;
        private long probedNanos = Long.MIN_VALUE;

        /** The arrival times of the agent's latest heartbeats. They give a lower bound for the start of a probe. */
        private final ArrayDeque<Arrival> arrivals = new ArrayDeque<>();

        /** By session, oldest first. */
        private final LinkedHashMap<Long, Contender> contenders = new LinkedHashMap<>();

        AgentSession(Heartbeat firstHeartbeat) {
            this.session = firstHeartbeat.session();
            this.address = firstHeartbeat.report().address();
            this.instance = firstHeartbeat.report().instance();
        }
    }

    private final PerAgent<AgentSession> agents = new PerAgent<>(agent -> {});

    private @Nullable AgentSession agentOf(Heartbeat heartbeat) {
        return agents.get(heartbeat.report().agentName());
    }

    /** True if this heartbeat comes from the same process as the last accepted one. */
    public boolean isCurrentSession(Heartbeat heartbeat) {
        AgentSession agent = agentOf(heartbeat);
        return agent != null && agent.session == heartbeat.session();
    }

    /** True if a newer heartbeat of the same process has arrived already. */
    public boolean isStale(Heartbeat heartbeat) {
        AgentSession agent = agentOf(heartbeat);
        return agent != null && agent.session == heartbeat.session() && agent.sequence >= heartbeat.sequence();
    }

    /**
     * Decides whether to accept a heartbeat. A restarted agent of the same server process is accepted immediately. An
     * agent of another process may be on a clone of the host, and is accepted only after the previous agent has stopped
     * reporting.
     *
     * @param group the group's replicated state; null until it is adopted
     * @param listeningSinceNanos since when this master has been receiving heartbeats without a pause
     * @param heartbeatTimeoutNanos the heartbeat timeout; half of it is longer than a heartbeat interval
     */
    public Admission admit(
            Heartbeat heartbeat,
            @Nullable Group group,
            long arrivedNanos,
            long listeningSinceNanos,
            long heartbeatTimeoutNanos) {
        MemberReport report = heartbeat.report();
        AgentSession agent = agentOf(heartbeat);
        if (agent == null) {
            // A newly started master must not mistake a clone for the restarted primary just because the clone reports
            // first.
            boolean suspect = group != null
                    && report.node() == null
                    && report.member().equals(group.primary())
                    && !matchesLog(group, report, report.address(), report.instance());
            return suspect && arrivedNanos - listeningSinceNanos < heartbeatTimeoutNanos / 2
                    ? Admission.DEFER
                    : Admission.ACCEPT;
        }
        if (agent.session == heartbeat.session()
                || (matchesLog(group, report, report.address(), report.instance())
                        && !matchesLog(group, report, agent.address, agent.instance))) {
            return Admission.ACCEPT;
        }
        if (isRivalSession(agent, heartbeat, arrivedNanos, heartbeatTimeoutNanos)) {
            return Admission.REJECT;
        }
        boolean sameAddress = report.address().equals(agent.address);
        if (report.instance().equals(agent.instance) || (sameAddress && agent.exited)) {
            return Admission.ACCEPT;
        }
        Contender contender = agent.contenders.getOrDefault(heartbeat.session(), new Contender(arrivedNanos, false));
        long overlapNanos = agent.arrivedNanos - contender.firstNanos();
        long quietNanos = arrivedNanos - Math.max(agent.arrivedNanos, listeningSinceNanos);
        boolean duplicate = overlapNanos >= heartbeatTimeoutNanos / 2;
        // Without a log, the agent that has reported first may be the clone.
        boolean clone =
                contender.provenClone() || (group != null && !sameAddress && overlapNanos >= heartbeatTimeoutNanos);
        if (!clone && quietNanos >= (sameAddress && !duplicate ? heartbeatTimeoutNanos / 2 : heartbeatTimeoutNanos)) {
            return Admission.ACCEPT;
        }
        agent.contenders.put(heartbeat.session(), new Contender(contender.firstNanos(), clone));
        if (agent.contenders.size() > MAX_CONTENDERS) {
            agent.contenders.remove(agent.contenders.keySet().iterator().next());
        }
        return duplicate ? Admission.REJECT : Admission.DEFER;
    }

    /**
     * True if the reporting member is a single server, and the log has this address for it or this process as the
     * primary.
     */
    private static boolean matchesLog(@Nullable Group group, MemberReport report, HostPort address, String instance) {
        if (group == null || report.node() != null) {
            return false;
        }
        Member member = group.members().get(report.member());
        return member != null
                && (member.address().equals(address)
                        || (report.member().equals(group.primary()) && instance.equals(group.primaryInstance())));
    }

    /**
     * True if two processes report alternately for one server. After two agent restarts, a delayed heartbeat of the
     * middle process may have arrived last; that process then times out.
     */
    private static boolean isRivalSession(
            AgentSession agent, Heartbeat heartbeat, long arrivedNanos, long heartbeatTimeoutNanos) {
        return agent.replaced
                && agent.replacedSession == heartbeat.session()
                && arrivedNanos - agent.arrivedNanos < heartbeatTimeoutNanos;
    }

    /**
     * Records a heartbeat and returns a lower bound for the start of its probe; {@link Long#MIN_VALUE} if none is
     * known.
     */
    public long recordHeartbeat(Heartbeat heartbeat, long arrivedNanos) {
        AgentSession agent = agents.touch(
                heartbeat.report().member(), heartbeat.report().agentName(), () -> new AgentSession(heartbeat));
        if (agent.session != heartbeat.session()) {
            agent.contenders.remove(heartbeat.session());
            agent.replaced = true;
            agent.replacedSession = agent.session;
            agent.arrivals.clear();
            agent.probedNanos = Long.MIN_VALUE;
        }

        if (heartbeat.report().acceptedTerm() != agent.term) {
            agent.term = heartbeat.report().acceptedTerm();
            agent.probedNanos = Long.MIN_VALUE;
        }
        agent.session = heartbeat.session();
        agent.address = heartbeat.report().address();
        agent.instance = heartbeat.report().instance();
        agent.exited = heartbeat.report().state() == ServerState.DEAD;
        agent.sequence = heartbeat.sequence();
        agent.arrivedNanos = arrivedNanos;
        Arrival oldest = agent.arrivals.peek();
        while (oldest != null && oldest.sequence() <= heartbeat.probedAfterSequence()) {
            agent.probedNanos =
                    oldest.sequence() == heartbeat.probedAfterSequence() ? oldest.nanos() : agent.probedNanos;
            agent.arrivals.remove();
            oldest = agent.arrivals.peek();
        }
        agent.arrivals.add(new Arrival(heartbeat.sequence(), arrivedNanos));
        if (agent.arrivals.size() > MAX_ARRIVALS) {
            agent.arrivals.remove();
        }
        return agent.probedNanos;
    }
}
