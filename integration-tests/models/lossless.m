-- The lossless protocol of one MySQL or MariaDB group, in the Murphi language. docs/contributing/models.md has the abstractions.
--
-- The model follows one write. Epochs are relative ("is this the log's epoch?"), so any number of switches is covered.
-- Leases never expire and detection is arbitrary: only sealing or a drain stops an old primary.

const
  N: 3;                         -- servers: one primary and N - 1 replicas
  MAX_ACKS: 2;                  -- 1 for MariaDB

  -- Parts of the protocol. Each multiplies the number of states.
  SWITCHOVER: false;
  CATCH_UP: false;
  DEGRADE: false;
  REMOVAL: false;
  SYNC_SET: false;              -- replicas leave and join the sync set, in any order
  DATA_LOSS: false;             -- one server, once, loses the write in a crash, and its agent knows that it may have
  POWER_LOSS: false;            -- any replica, at any time, loses the part of its relay log that is not flushed
  CANCELLATION: false;          -- MariaDB: KILL ends the wait of a commit

  -- Rules. The code names each where it keeps it, and checks.txt has a variant without it that must fail.
  SEAL_QUORUM: true;            -- R - W + 1 replicas are sealed; otherwise one fewer
  MOST_ADVANCED: true;          -- the candidate has everything that a sealed replica has
  MIN_POSITION: true;           -- the candidate has the minimum position
  DROP_UNSEALED: true;          -- unsealed replicas stop counting at a selection
  LOWER_IN_LOG_FIRST: true;     -- the server's W is never below the log's
  RAISE_AFTER_PROBE: true;      -- a report from before a goal with a lower W cannot raise the log's W
  RAISE_AFTER_CATCH_UP: true;   -- W replicas reach a barrier before the log's W rises
  BARRIER_AFTER_PROBE: true;    -- a barrier is a probe of the primary that started after the event
  BARRIER_SEES_WAITING: true;   -- ... and includes the commits that are not yet in the primary's position
  EXIT_KEEPS_HOLDERS: true;     -- an exited replica counts until W others have reached the barrier
  DRAIN_FIRST: true;            -- a switchover compares the candidate with the drained primary
  DRAIN_SAME_PROCESS: true;     -- ... unless that has restarted
  CATCH_UP_KEEPS_POSITION: true; -- the candidate has the position that the catch-up has logged
  PROOF_NEEDS_ACKS: true;       -- there is no proof while the log's W is 0
  REMOVAL_LOGS_POSITION: true;  -- the removal of a replica raises the minimum position to a barrier
  COUNT_ONLY_COMPLETE: true;    -- a replica that may have lost data does not count as sealed
  COMPLETE_AT_BARRIER: true;    -- ... until it has reached a barrier
  RESTARTED_NEEDS_PROOF: true;  -- a primary that may have lost data is not selected on its own report
  CANCEL_RESETS_CLIENT: true;   -- the agent resets the client of a stalled commit before that can cancel it
  RELEASE_NEEDS_HOLDERS: true;  -- the report of a replica replaces its lost ack only if it shows the write
  JOIN_LOGGED_FIRST: true;      -- a replica sends acks only after the log has added it to the sync set
  LEAVE_CONFIRMED: true;        -- it counts until it has reported that it sends none
  LEAVE_KEEPS_HOLDERS: true;    -- ... and W others have reached a barrier since
  KEEP_ATTACHED: true;          -- a selection does not drop a replica that may already send acks to the candidate
  COUNT_ONLY_SYNC: true;        -- an asynchronous replica does not count as sealed
  REBOOT_IS_INCOMPLETE: true;   -- a replica whose page cache may be lost reports that it may have lost data
  FLUSH_BEFORE_SEAL: true;      -- the relay log is flushed before a seal is reported
  DOUBT_NEEDS_PRIMARY: true;    -- replicas that may have lost data decide a failover only together with the old primary

  -- Assumption: no server is promoted while a member that is out of sync replicates from it.
  NO_STALE_FOLLOWER: true;

type
  Server: scalarset(N);
  Acks: 0..MAX_ACKS;

var
  srv: array [Server] of record
    role: enum { Idle, Replica, Primary };   -- Idle: fenced, drained, sealed, restarted or down
    source: Server;
    sendsAcks: boolean;
    acks: Acks;                              -- W on the server
    current: boolean;                        -- it is sealed, drained or writable at the log's epoch
    replaced: boolean;                       -- writable, but another server was promoted later
    has: boolean;                            -- the write is in its binary log or relay log
    unflushed: boolean;                      -- ... but only in the page cache
    acked: boolean;                          -- its ack counts, even after it has disconnected
    incomplete: boolean;                     -- it may have lost the write
  end;

  -- Released: enough acks have arrived, but the commit is not yet in the position and the client has no response.
  write: enum { Unsent, Waiting, Released, Acknowledged, Abandoned };
  origin: Server;
  lossHappened: boolean;

  log: record                                -- the Raft log
    phase: enum { Steady, Sealing, Draining };
    primary: Server;
    counts: array [Server] of boolean;       -- the sync set: the R replicas
    leaving: array [Server] of boolean;      -- those of them that are told to send no acks
    async: array [Server] of boolean;        -- the other in-sync replicas
    acks: Acks;                              -- W in the log
    minPosition: boolean;
    catchUp: enum { NoCatchUp, WithoutWrite, WithWrite };
    catchingUp: array [Server] of boolean;
  end;

  rep: array [Server] of record              -- the leader's reports, which may be arbitrarily old
    kind: enum { Other, Sealed, Writable, Exited };
    beforeProbe: boolean;                    -- the primary was probed after this exit, loss or end of acks was reported
    acksDisabled: boolean;                   -- reported under the goal that made it leave
    has: boolean;
    waiting: boolean;
    acks: Acks;
    incomplete: boolean;
  end;

function Replicas(): 0..N;
var n: 0..N;
begin
  n := 0;
  for s: Server do if log.counts[s] then n := n + 1; end; end;
  return n;
end;

function DesiredAcks(): Acks; begin return Replicas() >= 3 ? MAX_ACKS : 1; end;

function InCommit(s: Server): boolean; begin return (write = Waiting | write = Released) & origin = s; end;

function Follows(s: Server; p: Server): boolean; begin return srv[s].role = Replica & srv[s].source = p; end;

function Acknowledges(s: Server; p: Server): boolean; begin return Follows(s, p) & srv[s].sendsAcks; end;

function IsInSync(s: Server): boolean; begin return log.counts[s] | log.async[s]; end;

function IsSync(wanted: boolean): boolean; begin return wanted | !SYNC_SET; end;

function HasExited(s: Server): boolean; begin return rep[s].kind = Exited; end;

function IsSealed(s: Server): boolean; begin return IsInSync(s) & rep[s].kind = Sealed; end;

function PrimaryReports(): boolean; begin return log.phase = Steady & rep[log.primary].kind = Writable; end;

-- CommitBarrier: whether it contains the write, and whether it is later than what the member has reported.
function InBarrier(): boolean;
begin
  return rep[log.primary].has | (BARRIER_SEES_WAITING & rep[log.primary].waiting);
end;

function HasBarrier(s: Server): boolean; begin return PrimaryReports() & (rep[s].beforeProbe | !BARRIER_AFTER_PROBE); end;

-- MembershipRules.mayStopCounting
function OthersHold(s: Server): boolean;
var holders: 0..N;
begin
  holders := 0;
  for o: Server do if o != s & log.counts[o] & (InBarrier() -> rep[o].has) then holders := holders + 1; end; end;
  return holders >= log.acks;
end;

-- LosslessProof.proofGap
function ProofHolds(): boolean;
var n: 0..N;
begin
  n := 0;
  for s: Server do
    if IsSealed(s) & (log.counts[s] | !COUNT_ONLY_SYNC) & !(COUNT_ONLY_COMPLETE & rep[s].incomplete) then n := n + 1; end;
  end;
  return (PROOF_NEEDS_ACKS ? log.acks > 0 & n + log.acks >= Replicas() + (SEAL_QUORUM ? 1 : 0) : n >= Replicas())
    & ((exists s: Server do !IsInSync(s) & s != log.primary & rep[s].has end)
        -> (log.minPosition | exists s: Server do IsSealed(s) & rep[s].has end));
end;

function IsMostAdvanced(s: Server): boolean;
begin
  return rep[s].has | !(MOST_ADVANCED & exists o: Server do IsSealed(o) & log.counts[o] & rep[o].has end);
end;

function IsProved(s: Server): boolean;
begin
  return IsMostAdvanced(s) & (rep[s].has | !(MIN_POSITION & log.minPosition));
end;

-- Never called during the server's commit: a write whose client is disconnected cannot violate an invariant.
procedure Stop(s: Server);
begin
  srv[s].role := Idle; srv[s].acks := 0; srv[s].replaced := false; srv[s].current := false; srv[s].sendsAcks := false;
  undefine srv[s].source;
end;

procedure SetRole(s: Server; counts: boolean; leaving: boolean; async: boolean);
begin
  log.counts[s] := counts; log.leaving[s] := leaving; log.async[s] := async; rep[s].acksDisabled := false;
end;

procedure NextEpoch();
begin
  log.catchUp := NoCatchUp;
  for s: Server do
    srv[s].current := false; rep[s].acks := 0; rep[s].waiting := false; rep[s].beforeProbe := false; rep[s].acksDisabled := false;
    rep[s].kind := HasExited(s) ? Exited : Other;
    log.catchingUp[s] := false;
  end;
end;

-- SelectionEntry and CandidateSelected
procedure Select(s: Server; keepsAll: boolean; sync: boolean);
var kept: boolean; attached: boolean;
begin
  for o: Server do
    kept := o != s & IsInSync(o)
      & (keepsAll | !DROP_UNSEALED | (log.catchingUp[o]
          ? log.catchUp = WithoutWrite | rep[s].has
          : rep[o].kind = Sealed & (rep[o].has -> rep[s].has)));
    attached := KEEP_ATTACHED & log.counts[o] & (log.catchingUp[o] | keepsAll | rep[o].kind != Sealed);
    SetRole(o, kept & (sync | attached), kept & !sync & attached, kept & !sync & !attached);
    log.catchingUp[o] := false;
  end;
  log.phase := Steady; log.catchUp := NoCatchUp; log.primary := s; log.minPosition := rep[s].has; log.acks := DesiredAcks();
end;

ruleset p: Server do startstate
  clear srv; clear rep; clear log;
  write := Unsent; undefine origin; log.primary := p; lossHappened := false;
  for s: Server do
    srv[s].current := s = p; srv[s].sendsAcks := s != p; log.counts[s] := s != p;
    if s = p then srv[s].role := Primary; undefine srv[s].source; else srv[s].role := Replica; srv[s].source := p; end;
  end;
  log.acks := DesiredAcks(); srv[p].acks := log.acks;
end; end;

ruleset s: Server do
  -- Clients and servers.

  rule "write" write = Unsent & srv[s].role = Primary ==> write := Waiting; origin := s; srv[s].has := true; end;

  rule "replicate" srv[s].role = Replica & srv[srv[s].source].has ==>
    srv[srv[s].source].unflushed := false;   -- a source sends from its binary log, which is on disk
    if !srv[s].has then srv[s].has := true; srv[s].unflushed := POWER_LOSS; end;
    if write = Waiting & Acknowledges(s, origin) then srv[s].acked := true; end;
  end;

  rule "crash, unreported" !InCommit(s) ==> Stop(s); end;

  rule "crash, reported" !InCommit(s) ==>    -- the report keeps the last position that the agent saw
    Stop(s); rep[s].kind := Exited; rep[s].beforeProbe := false; rep[s].acks := 0; rep[s].waiting := false; rep[s].acksDisabled := false;
  end;

  -- The leader learns of it before it decides again. write-loss.md excludes the loss of a write's only copy, and of a candidate's.
  rule "crash with loss" DATA_LOSS & !lossHappened & !InCommit(s) & srv[s].has
      & (exists o: Server do o != s & srv[o].has end) & !(s = log.primary & srv[s].role != Primary) ==>
    Stop(s); lossHappened := true; srv[s].has := false; srv[s].incomplete := true;
    rep[s].kind := Other; rep[s].beforeProbe := false; rep[s].has := false; rep[s].acks := 0; rep[s].waiting := false; rep[s].incomplete := true;
  end;

  -- The leader may decide on the earlier report. The new process accepts only a barrier from after its start.
  rule "power loss" srv[s].unflushed ==>
    Stop(s); srv[s].has := false; srv[s].unflushed := false; srv[s].incomplete := REBOOT_IS_INCOMPLETE; rep[s].beforeProbe := false;
  end;

  rule "report" true ==>
    if HasExited(s) | !srv[s].incomplete | log.leaving[s] then rep[s].beforeProbe := false; end;
    rep[s].acksDisabled := log.leaving[s] & (!LEAVE_CONFIRMED | (Follows(s, log.primary) & !srv[s].sendsAcks));
    rep[s].kind := !srv[s].current ? Other : (srv[s].role = Idle ? Sealed : Writable);
    rep[s].waiting := InCommit(s) & rep[s].kind = Writable;
    rep[s].has := srv[s].has & !InCommit(s);
    rep[s].acks := rep[s].kind = Writable ? srv[s].acks : 0;
    rep[s].incomplete := srv[s].incomplete;
    if rep[s].kind = Writable then
      for d: Server do rep[d].beforeProbe := d != s & (HasExited(d) | rep[d].incomplete | rep[d].acksDisabled); end;
    end;
  end;

  -- Goals. An agent may miss any number of them. A restarted server gets one only after it has reported.

  rule "goal: seal or drain" !HasExited(s) & !InCommit(s)
      & (log.phase = Sealing | (!IsInSync(s) & (s != log.primary | log.phase = Draining))) ==>
    Stop(s); srv[s].current := true;
    if FLUSH_BEFORE_SEAL then srv[s].unflushed := false; end;
  end;

  rule "goal: follow" !HasExited(s) & !InCommit(s) & log.phase != Sealing & IsInSync(s) ==>
    Stop(s); srv[s].role := Replica; srv[s].source := log.primary;
    srv[s].sendsAcks := !log.leaving[s] & (log.counts[s] | !JOIN_LOGGED_FIRST);
  end;

  ruleset donor: Server do
    rule "goal: catch up" !HasExited(s) & log.catchingUp[s] & donor != s & IsSealed(donor) & (rep[donor].has = (log.catchUp = WithWrite)) ==>
      Stop(s); srv[s].role := Replica; srv[s].source := donor; srv[s].sendsAcks := log.counts[s];
    end;
  end;

  -- LostAckCheck. The goal may take effect at any later time, like an ack.
  rule "goal: release" write = Waiting & origin = log.primary & PrimaryReports() & InBarrier()
      & log.counts[s] & !HasExited(s) & (rep[s].has | !RELEASE_NEEDS_HOLDERS) ==>
    srv[s].acked := true;
  end;

  rule "goal: complete again" srv[s].incomplete & Follows(s, log.primary) & PrimaryReports()
      & (COMPLETE_AT_BARRIER ? HasBarrier(s) & (InBarrier() -> srv[s].has) : rep[log.primary].has -> srv[s].has) ==>
    srv[s].incomplete := false;
  end;

  ruleset w: Acks do
    rule "goal: primary" !HasExited(s) & log.phase = Steady & s = log.primary & (w > 0 | DEGRADE)
        & !(srv[s].incomplete & !srv[s].current)
        & !(NO_STALE_FOLLOWER & exists o: Server do Follows(o, s) & !IsInSync(o) end)
        & (w = log.acks | (w > log.acks & w <= DesiredAcks()) | !LOWER_IN_LOG_FIRST) ==>
      for o: Server do srv[o].replaced := o != s & srv[o].role = Primary; end;
      srv[s].role := Primary; srv[s].acks := w; srv[s].current := true; srv[s].incomplete := false; srv[s].sendsAcks := false;
      srv[s].unflushed := false; undefine srv[s].source;
      if RAISE_AFTER_PROBE & rep[s].acks > w then rep[s].acks := w; end;
    end;
  end;

  -- Decisions about one member.

  ruleset donor: Server do
    rule "log: start catch-up" CATCH_UP & log.phase = Sealing & log.catchUp = NoCatchUp & s != donor & IsSealed(s) & IsSealed(donor)
        & ProofHolds() & IsProved(donor) & (rep[s].has -> rep[donor].has) ==>
      log.catchUp := rep[donor].has ? WithWrite : WithoutWrite; log.catchingUp[s] := true;
    end;
  end;

  ruleset wanted: boolean do
    rule "log: select replica" log.phase = Sealing & IsSealed(s) & ProofHolds() & IsProved(s) ==> Select(s, false, IsSync(wanted)); end;

    rule "log: select old primary" log.phase = Sealing & s = log.primary & rep[s].kind = Sealed & IsProved(s)
        & (!rep[s].incomplete | ProofHolds() | !RESTARTED_NEEDS_PROOF) ==>
      Select(s, !rep[s].incomplete, IsSync(wanted));
    end;

    -- LosslessProof.mostAdvancedOfAll. The replicas that it also waits for only guard against a restored primary.
    rule "log: select after power loss" POWER_LOSS & log.phase = Sealing & IsSealed(s) & IsProved(s)
        & (DOUBT_NEEDS_PRIMARY
            ? rep[log.primary].kind = Sealed & (rep[log.primary].has -> rep[s].has)
            : log.acks > 0 & forall o: Server do log.counts[o] -> IsSealed(o) end) ==>
      Select(s, false, IsSync(wanted));
    end;

    rule "log: select after catch-up" log.catchUp != NoCatchUp & IsSealed(s) & IsMostAdvanced(s)
        & (rep[s].has | log.catchUp = WithoutWrite | !CATCH_UP_KEEPS_POSITION) ==>
      Select(s, false, IsSync(wanted));
    end;

    rule "log: select in switchover" log.phase = Draining & IsInSync(s) & !HasExited(s)
        & (rep[log.primary].kind = Sealed | !DRAIN_FIRST) & !(DRAIN_SAME_PROCESS & rep[log.primary].incomplete)
        & (rep[log.primary].has -> rep[s].has) ==>
      Select(s, true, IsSync(wanted));
    end;

    rule "log: join" PrimaryReports() & !IsInSync(s) & s != log.primary & rep[s].kind = Sealed & (rep[s].has -> rep[log.primary].has) ==>
      SetRole(s, IsSync(wanted), false, !IsSync(wanted));
    end;
  end;

  rule "log: out of sync" log.counts[s] & HasExited(s) & HasBarrier(s)
      & (exists o: Server do log.counts[o] & !HasExited(o) end)
      & (forall o: Server do (log.counts[o] & !HasExited(o) & InBarrier()) -> rep[o].has end) ==>
    if OthersHold(s) | !EXIT_KEEPS_HOLDERS then SetRole(s, false, false, false); end;
  end;

  rule "log: join the sync set" PrimaryReports() & (log.async[s] | log.leaving[s]) ==> SetRole(s, true, false, false); end;

  rule "log: start leaving" SYNC_SET & PrimaryReports() & IsInSync(s) ==> SetRole(s, true, true, false); end;

  rule "log: finish leaving" rep[s].acksDisabled & HasBarrier(s) & (OthersHold(s) | !LEAVE_KEEPS_HOLDERS) ==> SetRole(s, false, false, true); end;

  rule "log: remove" REMOVAL & log.counts[s] & HasExited(s) & HasBarrier(s) ==>
    SetRole(s, false, false, false);
    if REMOVAL_LOGS_POSITION & InBarrier() then log.minPosition := true; end;
  end;
end;

rule "release" write = Waiting ==>
var n: 0..N;
begin
  n := 0;
  for s: Server do if srv[s].acked then n := n + 1; end; end;
  if n >= srv[origin].acks then
    write := Released;
    for s: Server do srv[s].acked := false; end;
  end;
end;

rule "cancel" CANCELLATION & write = Waiting ==>
  write := CANCEL_RESETS_CLIENT ? Abandoned : Acknowledged; undefine origin;
  for s: Server do srv[s].acked := false; end;
end;

rule "acknowledge" write = Released ==> write := Acknowledged; undefine origin; end;

rule "log: start failover" true ==> log.phase := Sealing; NextEpoch(); end;

rule "log: start switchover" SWITCHOVER & PrimaryReports() ==> log.phase := Draining; NextEpoch(); end;

rule "log: abort switchover" log.phase = Draining & !rep[log.primary].incomplete ==>
  log.phase := Steady; srv[log.primary].current := false; rep[log.primary].kind := HasExited(log.primary) ? Exited : Other;
end;

rule "log: lower W" log.phase = Steady & log.acks > (DEGRADE ? 0 : 1) ==> log.acks := log.acks - 1; end;

rule "log: raise W" PrimaryReports() & rep[log.primary].acks > log.acks & DesiredAcks() > log.acks ==>
var n: 0..N;
begin
  n := 0;
  for s: Server do if log.counts[s] & !HasExited(s) & (InBarrier() -> rep[s].has) then n := n + 1; end; end;
  if n > log.acks | !RAISE_AFTER_CATCH_UP then log.acks := log.acks + 1; end;
end;

rule "new leader" true ==>
  clear rep;
  for s: Server do rep[s].incomplete := srv[s].incomplete; end;
end;

-- The latest primary has every acknowledged write.
invariant "NoAckedWriteLost"
  forall s: Server do (write = Acknowledged & srv[s].role = Primary & !srv[s].replaced) -> srv[s].has end;

-- A selection makes a sealed position the minimum. If a power loss could remove it, no member might be left that can be promoted.
invariant "SealedPositionSurvives"
  POWER_LOSS -> forall s: Server do (IsSealed(s) & rep[s].has) -> srv[s].has end;

-- A replica of the latest primary has nothing that this lacks.
invariant "ReplicasDoNotDiverge"
  forall s: Server do
    (IsInSync(s) & Follows(s, log.primary) & srv[s].has & srv[log.primary].role = Primary) -> srv[log.primary].has
  end;

-- A replaced primary cannot collect the acks for a new write.
invariant "AtMostOneAcknowledgingPrimary"
  forall p: Server do srv[p].replaced -> srv[p].acks > 0 & !exists a: Server do exists b: Server do
    Acknowledges(a, p) & Acknowledges(b, p) & (a != b | srv[p].acks = 1)
  end end end;
