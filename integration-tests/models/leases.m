-- Leases and peer leases around one failover, in the Murphi language. docs/contributing/models.md has the abstractions.
--
-- Time advances in ticks for everyone at once, and every timer holds the ticks that are left. A message takes any time, or is lost.

const
  LEASE: 2;                     -- in ticks
  PEERS: 2;

  -- Rules. The code names each where it keeps it, and checks.txt has a variant without it that must fail.
  LEASE_FROM_SEND: true;        -- a lease counts from when its heartbeat or request was sent
  CONFIRM_LEADERSHIP: true;     -- a deposed leader grants no lease
  WAIT_FOR_LEASE: true;         -- the leader promotes only after its last grant has expired
  NEW_LEADER_WAITS: true;       -- ... and after a whole lease since its election
  WAIT_FOR_PEERS: true;         -- ... and after a logged peer has reported the new epoch
  WAIT_FOR_GRANT: true;         -- ... and that its last grant has expired
  EPOCH_ON_DISK: true;          -- that report counts only once the epoch is on the peer's disk
  RESTART_ASSUMES_GRANT: true;  -- a restarted peer assumes that it has just granted a lease
  ALL_PEERS_GRANT: true;        -- a peer lease needs every peer in the primary's list
  LIST_LOGGED_FIRST: true;      -- the primary uses its list only once the log has one
  PEER_KNOWN_FIRST: true;       -- another peer is logged only once the primary has reported it in its list
  LIST_AFTER_PROBE: true;       -- ... in a report that no goal without that peer can have overtaken

type
  Peer: scalarset(PEERS);
  Ticks: 0..LEASE;
  List: record
    has: array [Peer] of boolean;
    enabled: boolean;
  end;

var
  primary: record                            -- the old primary's agent
    lease: Ticks;                            -- it is writable while this is above 0
    list: List;
  end;

  heartbeat: record                          -- the latest; the agent ignores responses to earlier ones
    stage: enum { NoHeartbeat, Sent, Answered };
    left: Ticks;                             -- of a lease that began when it was sent
    list: List;                              -- the agent's while Sent, then the goal's
  end;

  round: record                              -- the latest peer lease request
    open: boolean;
    left: Ticks;
    granted: array [Peer] of boolean;
  end;

  peer: array [Peer] of record
    knowsEpoch: boolean;                     -- the epoch of the failover
    epochOnDisk: boolean;
    grant: Ticks;
  end;

  log: record
    phase: enum { Steady, Switching, Promoted };
    peers: array [Peer] of boolean;
    desired: array [Peer] of boolean;        -- the electable replicas
  end;

  leader: record
    wait: Ticks;
    deposedExists: boolean;                  -- an earlier leader still believes that it leads a steady group
    listed: array [Peer] of boolean;         -- the primary's list in its last report
    denies: array [Peer] of boolean;         -- a peer's report shows that it grants no more
  end;

function HasLoggedPeers(): boolean; begin return exists p: Peer do log.peers[p] end; end;

procedure Extend(left: Ticks);
begin
  if !LEASE_FROM_SEND then primary.lease := LEASE; elsif left > primary.lease then primary.lease := left; end;
end;

procedure CountDown(var timer: Ticks); begin if timer > 0 then timer := timer - 1; end; end;

startstate
  clear primary; clear heartbeat; clear round; clear peer; clear log; clear leader;
end;

rule "tick" true ==>
  CountDown(primary.lease); CountDown(heartbeat.left); CountDown(round.left); CountDown(leader.wait);
  for p: Peer do CountDown(peer[p].grant); end;
end;

-- The primary's agent.

rule "send heartbeat" true ==> heartbeat.stage := Sent; heartbeat.left := LEASE; heartbeat.list := primary.list; end;

rule "receive response" heartbeat.stage = Answered ==>
  Extend(heartbeat.left); primary.list := heartbeat.list; clear heartbeat; clear round;
end;

rule "request peer lease" primary.list.enabled ==> clear round; round.open := true; round.left := LEASE; end;

rule "collect grants" round.open & (exists p: Peer do round.granted[p] end)
    & (!ALL_PEERS_GRANT | forall p: Peer do primary.list.has[p] -> round.granted[p] end) ==>
  Extend(round.left); clear round;
end;

-- The leaders.

rule "respond" heartbeat.stage = Sent & log.phase = Steady ==>
  leader.wait := LEASE; heartbeat.stage := Answered;
  for p: Peer do
    leader.listed[p] := heartbeat.list.has[p] & (log.peers[p] | log.desired[p] | !LIST_AFTER_PROBE);
    heartbeat.list.has[p] := log.peers[p] | log.desired[p];
  end;
  heartbeat.list.enabled := HasLoggedPeers() | !LIST_LOGGED_FIRST;
end;

rule "deposed leader responds" heartbeat.stage = Sent & leader.deposedExists & !CONFIRM_LEADERSHIP ==> heartbeat.stage := Answered; end;

rule "new leader" true ==>
  clear leader; leader.deposedExists := !CONFIRM_LEADERSHIP; leader.wait := NEW_LEADER_WAITS ? LEASE : 0;
end;

rule "log: peers" log.phase = Steady ==>
var next: array [Peer] of boolean;
begin
  for p: Peer do next[p] := log.desired[p] & (!HasLoggedPeers() | log.peers[p] | leader.listed[p] | !PEER_KNOWN_FIRST); end;
  if exists p: Peer do next[p] end then log.peers := next; end;
end;

rule "log: start failover" log.phase = Steady ==> log.phase := Switching; end;

rule "log: select" log.phase = Switching & (leader.wait = 0 | !WAIT_FOR_LEASE)
    & (!WAIT_FOR_PEERS | !HasLoggedPeers() | exists p: Peer do log.peers[p] & leader.denies[p] end) ==>
  log.phase := Promoted;
end;

-- The peers' agents.

ruleset p: Peer do
  rule "log: electable changes" log.phase = Steady ==> log.desired[p] := !log.desired[p]; end;

  rule "grant" round.open & primary.list.has[p] & !peer[p].knowsEpoch ==> peer[p].grant := LEASE; round.granted[p] := true; end;

  rule "goal: seal" log.phase != Steady ==> peer[p].knowsEpoch := true; end;

  rule "persist epoch" peer[p].knowsEpoch ==> peer[p].epochOnDisk := true; end;

  rule "report" (EPOCH_ON_DISK ? peer[p].epochOnDisk : peer[p].knowsEpoch) & (peer[p].grant = 0 | !WAIT_FOR_GRANT) ==>
    leader.denies[p] := true;
  end;

  rule "restart" true ==> peer[p].knowsEpoch := peer[p].epochOnDisk; peer[p].grant := RESTART_ASSUMES_GRANT ? LEASE : 0; end;
end;

invariant "AtMostOneWritablePrimary" log.phase = Promoted -> primary.lease = 0;
