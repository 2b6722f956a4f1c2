package org.haarbiter.sim;

import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.goal.HeartbeatResponse;

/** A simulated agent, as the masters and its peers see it. */
abstract class SimAgentProcess extends SimProcess {
    final String groupName;

    /** The member's name, which is also its host on the simulated network. */
    final String member;

    SimAgentProcess(String groupName, String member, EventQueue eventQueue, SeededRandom random) {
        super("agent-" + member, eventQueue, random);
        this.groupName = groupName;
        this.member = member;
    }

    abstract void onResponse(SimMaster master, HeartbeatResponse response);

    abstract PeerLeaseResponse onPeerRequest(PeerLeaseRequest request);

    abstract void onPeerResponse(PeerLeaseResponse response);
}
