-- The restart lease of a primary's successive agents around one failover, in the Murphi language. docs/contributing/models.md has the
-- abstractions.
--
-- Time advances in ticks for everyone at once, and every timer holds the ticks that are left. A message takes any time, or is lost.

const
  LEASE: 1;                        -- in ticks
  RESTART: 3;                      -- the restart lease
  REQUESTS: 2;

  -- Rules. The code names each where it keeps it, and checks.txt has a variant without it that must fail.
  RESTART_LOGGED_FIRST: true;      -- an agent takes a restart lease only from a goal with the ID that it has requested
  WAIT_FOR_RESTART: true;          -- every leader waits for a restart lease while the log has one
  RESTART_ENDS_AFTER_PROBE: true;  -- the log drops it only for a report that is provably later than its entry

type
  Ticks: 0..RESTART;
  Id: 0..REQUESTS;                 -- 0 for none

var
  agent: record
    lease: Ticks;
    restartLease: Ticks;           -- it is writable while either is above 0
    id: Id;                        -- what it reports
    lastId: Id;
    stopping: boolean;
    informed: boolean;             -- it has had a response that is later than the log's last change, and the election
  end;

  heartbeat: record                -- the latest; the agent ignores responses to earlier ones
    stage: enum { NoHeartbeat, Sent, Answered };
    left: Ticks;                   -- of a restart lease that began when it was sent
    id: Id;                        -- in the goal
    informs: boolean;
  end;

  report: record                   -- the leader's latest, of any age
    id: Id;
    informed: boolean;
  end;

  log: record
    phase: enum { Steady, Switching, Promoted };
    id: Id;
  end;

  wait: Ticks;                     -- of a restart lease that began with the last grant, or the election

procedure CountDown(var timer: Ticks); begin if timer > 0 then timer := timer - 1; end; end;

procedure Outdate(); begin agent.informed := false; heartbeat.informs := false; report.informed := false; end;

startstate
  clear agent; clear heartbeat; clear report; clear log; clear wait;
end;

rule "tick" true ==> CountDown(agent.lease); CountDown(agent.restartLease); CountDown(heartbeat.left); CountDown(wait); end;

-- The primary's agents.

rule "begin to stop" !agent.stopping & agent.lastId < REQUESTS ==>
  agent.lastId := agent.lastId + 1; agent.id := agent.lastId; agent.stopping := true;
end;

rule "the next agent starts" agent.stopping ==>
  agent.stopping := false; agent.informed := false; clear heartbeat;
  if agent.restartLease = 0 then agent.id := 0; end;
end;

rule "give the restart lease up" !agent.stopping ==> agent.id := 0; agent.restartLease := 0; end;

rule "report" true ==> report.id := agent.id; report.informed := agent.informed; end;

rule "send heartbeat" true ==> clear heartbeat; heartbeat.stage := Sent; heartbeat.left := RESTART; end;

rule "receive response" heartbeat.stage = Answered ==>
  if heartbeat.left > RESTART - LEASE + agent.lease then agent.lease := heartbeat.left - (RESTART - LEASE); end;
  if agent.stopping & (heartbeat.id = agent.id | !RESTART_LOGGED_FIRST) then agent.restartLease := heartbeat.left; end;
  agent.informed := agent.informed | heartbeat.informs; clear heartbeat;
end;

-- The leaders.

rule "respond" heartbeat.stage = Sent & log.phase = Steady ==>
  wait := RESTART; heartbeat.stage := Answered; heartbeat.id := log.id; heartbeat.informs := true;
end;

rule "new leader" true ==> wait := RESTART; Outdate(); end;

ruleset id: Id do
  -- Any request may arrive late, or again.
  rule "log: restart lease" log.phase = Steady & id != log.id & id > 0 & id <= agent.lastId ==> log.id := id; Outdate(); end;
end;

rule "log: no restart lease" log.phase = Steady & log.id != 0 & report.id = 0 & (report.informed | !RESTART_ENDS_AFTER_PROBE) ==>
  log.id := 0; Outdate();
end;

rule "log: start failover" log.phase = Steady ==> log.phase := Switching; end;

rule "log: select" log.phase = Switching & wait <= (log.id != 0 & WAIT_FOR_RESTART ? 0 : RESTART - LEASE) ==> log.phase := Promoted; end;

invariant "AtMostOneWritablePrimary" log.phase = Promoted -> agent.lease = 0 & agent.restartLease = 0;
