#!/usr/bin/env bash
# Runs benchmarks. Results depend on the machine and its current load: compare only results of the same run.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"

usage() {
  cat <<'EOF'
usage: scripts/bench.sh failover [--runs N] [--engine mysql|mariadb|redis|elasticsearch]
                                 [--fault kill|hang|partition|switchover] [--client dns|any|sentinel] [--members N] [--rate WRITES_PER_SECOND] [--wait REPLICAS]
                                 [--profile fast|normal|wan] [--warm] [--nodes N] [--own-dns] [--peer sentinel|script] [--watchers N] [--json]
       scripts/bench.sh masters [--runs N] [--load-seconds N] [--profile fast|normal|wan] [--json]
       scripts/bench.sh idle [--engine mysql|mariadb] [--profile fast|normal|wan] [--shared GROUPS] [--settle SECONDS] [--seconds SECONDS] [--json]
       scripts/bench.sh faults [--rounds N] [--seed S] [--story NAME]... [--engine mysql|mariadb|redis]
                               [--profile fast|normal|wan] | --list
       scripts/bench.sh load [--seconds N] [--profile fast,normal,wan] [--groups 1,4,12] [--engine mysql|mariadb|redis]
                             [--neighbours redis|mariadb|mysql] [--rate WRITES_PER_SECOND] [--pause SECONDS] [--work DIRECTORY] [--json]
       scripts/bench.sh site [--groups N] [--profile fast|normal|wan] [--json]
       scripts/bench.sh fleet [--groups N] [--masters 1|3] [--seconds N] [--runs N] [--watchers N] [--json] [FLEET OPTION]...
       scripts/bench.sh storm [--groups N] [--fault join,upgrade,kills,site] [--masters 1|3] [--sentinel] [FLEET OPTION]...
       scripts/bench.sh growth [--groups 1,10,100,1000,2500] [--runs N] [--picture FILE] [FLEET OPTION]...
       scripts/bench.sh dns [--names N] [--seconds N] [--rounds N] [--rate QUERIES_PER_SECOND] [--only NAME,...] [--java-flags FLAGS] [--json]
       scripts/bench.sh dns --conformance [--server embedded|BIND|Knot|PowerDNS] [--packets N] [--seed N]
       scripts/bench.sh names [--runs N] [--profile fast|normal|wan] [--json]
       scripts/bench.sh member [--runs N] [--shards 16,1000] [--json]
       scripts/bench.sh simulate [--seeds N] [--from N] [--step N] [--seed N] [--groups N]
       scripts/bench.sh fuzz [--inputs N] [--seed N]
       scripts/bench.sh beside CHECKOUT ROUNDS failover|idle [OPTION]...

  Every benchmark uses the default timing profile, normal, unless --profile names another. faults, load, fleet, storm and growth
  reuse their processes, so all but their first failovers are warm.

  failover   injects a fault into the primary of a real group under load, N times (default 5). Each run starts new masters, agents
             and servers, and measures their first failover with a client that uses the DNS name. --warm reuses the processes
             and discards three warm-up failovers, which gives better results than production sees. Prints min, median, p99 and max of
             the outage that a client saw and of each phase, with acknowledged writes lost and moments with two writers; ends
             with 1 when there were any. Redis acknowledges what no replica has yet: lost writes are only counted there, unless
             clients wait for replicas (--wait 1). With --peer sentinel Redis Sentinel gets the same runs (the client is then "any"), at
             down-after-milliseconds 5000, 1000 and 500; then each fault lasts for 10 s and the client sees its end, too. With
             --peer script a program without quorum and log switches SQL servers by hand afterwards: what the machine takes for that
             With --watchers N the same is measured again while so many people look at the group
  masters    times N elections (default 10) after the start of the second master and after the death of the leader, and
             counts changes of the leader while all processors are kept busy for 180 s (--load-seconds)
  idle       prints the processor time and memory of each master and agent of a group at rest. With --shared, one more
             process is the agent of so many further groups of 3 servers
  faults     plays faults on real groups, each host a network namespace (needs root), clients on both sides of a cut, in an
             order drawn from the seed; prints one line each and judges it by what the clients saw; ends with 1 when
             anything broke, and says where the logs of that round are. --list tells the stories
  load       crowds this machine with groups, clients, busy processes and builds, and kills primaries meanwhile, 300 s (--seconds) for each
             profile. Prints what else went wrong: needless switches, servers that agents killed, changes of the masters' leader, groups
             that stayed down; and the same of two groups that Redis Sentinel keeps beside them. Ends with 1 when a group stayed
             down, or anything went wrong with the profile normal
  site       loses a site with the leader of the masters and the primaries of N groups (default 50; servers in memory, agents, links,
             masters and DNS are real), and prints how long each group was without acknowledged writes
  fleet      runs masters with N groups (default 1,000) of 4 pretended members, whose heartbeats are real, and prints memory and
             processor time of each master, and how long hactl status and hactl group list take
  storm      starts N such groups at once (default 1,000), lets a master join, upgrades everything, kills a tenth of the primaries within a
             second, and loses a site with the leader. Prints the outages; ends with 1 after a needless switch or two leases at once.
             With --sentinel, Redis Sentinel keeps so many groups of real Redis servers instead, and gets the kills
  growth     measures one master with fleets of several sizes, and prints a table
             FLEET OPTIONs: --profile fast|normal|wan; --heartbeat-interval-millis N where this machine can't send the profile's
  dns        puts dnsperf on the embedded DNS server, BIND, Knot and PowerDNS in turn, each with the same zone (default 4,000 names),
             and prints queries a second, processor time a query, and latency at a fixed rate. With --conformance it sends proper,
             improper and random packets instead, lets a real BIND and a real Knot copy the zone, prints PASS or FAIL a line, and
             ends with 1 on any FAIL; --server tries the same packets on another server
  names      commits N changes (default 200) to a zone that three masters answer for themselves, and prints how long after the first of the DNS
             servers each of the others says the same: the masters', and a BIND that copies the zone
  member     kills the primary N times (default 1; further runs are warm) below the member service (docs/explanation/member-service.md), and prints the outage that its clients saw
             beside that of bare ones; what a binding and a read cost beside a bare insert and select; and the
             latency with few shards and with many at the same time
  simulate   runs the arbiter's cores through N simulated histories full of faults, and checks the invariants in each. With
             --groups each history is a storm in a fleet of that size, with several leaders in a row and groups that move.
             --from 8 --step 10 runs only the seeds with late, missing and partial probe responses
  fuzz       gives each of eight readers of the network's bytes N inputs (default 1,500,000) that nobody would send in good faith, and
             prints how many were taken. Ends with 1 at the first that isn't answered or refused in order, and tells it
  beside     runs failover or idle in another checkout (git worktree add CHECKOUT REVISION) and in this one, in turns, ROUNDS times each, and
             prints outages or agents' memory of all rounds side by side: this machine's speed changes from minute to minute
EOF
}

# beside CHECKOUT ROUNDS BENCH OPTIONS...
beside() {
  local other=${1:-} rounds=${2:-} bench=${3:-} figure unit round side
  [ -x "$other/scripts/bench.sh" ] || die "beside: '$other' has no scripts/bench.sh (must be a checkout of this project)"
  [[ $rounds =~ ^[1-9][0-9]?$ ]] || die "beside: '$rounds' rounds (must be 1 to 99)"
  case $bench in
    failover) figure='s/^run *[0-9]*: outage *\([0-9.]*\) ms.*/\1/p' unit='outage, ms' ;;
    idle) figure='s/^agent.* \([0-9]*\) MB$/\1/p' unit='an agent, MB' ;;
    *) die "beside: bench '$bench' (must be failover or idle)" ;;
  esac
  shift 2
  local -A checkout=([other]=$other [this]=$home) said=([other]='' [this]='')
  local output
  for ((round = 1; round <= rounds; round++)); do
    # Alternate which checkout runs first.
    for side in $([ $((round % 2)) = 1 ] && echo other this || echo this other); do
      output=$("${checkout[$side]}/scripts/bench.sh" "$@" 2>&1) ||
        die "round $round failed in ${checkout[$side]}:"$'\n'"$(tail -n 20 <<<"$output")"
      output=$(sed -n "$figure" <<<"$output")
      echo "round $round, $side: $(xargs <<<"$output")"
      said[$side]+=$output$'\n'
    done
  done
  for side in other this; do
    printf %s "${said[$side]}" | sort -n | awk -v name="$side: $unit" '{ v[NR] = $1 }
      END { printf "%-20s min %6.1f  median %6.1f  p90 %6.1f  max %6.1f  (of %d)\n", name, v[1], (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2, v[int((9 * NR + 9) / 10)], v[NR], NR }'
  done
}

command=${1:-}
[ $# -gt 0 ] && shift
case $command in
  failover | idle)
    engine=mysql
    previous=
    for argument in "$@"; do
      [ "$previous" = --engine ] && engine=$argument
      previous=$argument
    done
    need_build_tools
    "$home/scripts/install-servers.sh" "$engine" bind >&2
    build
    if [ "$command" = idle ]; then
      run_java benchmarks org.haarbiter.bench.IdleBench "$@"
    else
      run_java benchmarks org.haarbiter.bench.FailoverBench "$@"
    fi
    ;;
  masters)
    need_build_tools
    "$home/scripts/install-servers.sh" mariadb bind >&2
    build
    run_java benchmarks org.haarbiter.bench.MastersBench "$@"
    ;;
  faults)
    engines=(mysql mariadb redis)
    previous=
    for argument in "$@"; do
      [ "$previous" = --engine ] && engines=("$argument")
      previous=$argument
    done
    need_build_tools
    "$home/scripts/install-servers.sh" "${engines[@]}" bind faketime >&2
    build
    run_java benchmarks org.haarbiter.bench.FaultsBench "$@"
    ;;
  load)
    need_build_tools
    "$home/scripts/install-servers.sh" mysql mariadb redis bind >&2
    build
    run_java benchmarks org.haarbiter.bench.LoadBench "$@"
    ;;
  site)
    need_build_tools
    "$home/scripts/install-servers.sh" mariadb bind >&2
    build
    run_java benchmarks org.haarbiter.bench.SiteLossBench "$@"
    ;;
  storm)
    need_build_tools
    [[ " $* " != *" --sentinel "* ]] || "$home/scripts/install-servers.sh" redis >&2
    build
    run_java benchmarks org.haarbiter.bench.MassFailureBench "$@"
    ;;
  growth)
    need_build_tools
    build
    run_java benchmarks org.haarbiter.bench.GrowthBench "$@"
    ;;
  fleet)
    need_build_tools
    build
    # It queries the masters' heap sizes.
    export HA_ARBITER_JAVA_OPTIONS="${HA_ARBITER_JAVA_OPTIONS:-} -XX:-DisableAttachMechanism"
    run_java benchmarks org.haarbiter.bench.FleetBench "$@"
    ;;
  dns)
    bench=org.haarbiter.bench.DnsBench
    arguments=()
    for argument in "$@"; do
      if [ "$argument" = --conformance ]; then
        bench=org.haarbiter.bench.DnsConformance
      else
        arguments+=("$argument")
      fi
    done
    need_build_tools
    "$home/scripts/install-servers.sh" bind knot powerdns dnsperf >&2
    build
    run_java benchmarks "$bench" ${arguments[@]+"${arguments[@]}"}
    ;;
  names)
    need_build_tools
    "$home/scripts/install-servers.sh" mariadb bind >&2
    build
    run_java benchmarks org.haarbiter.bench.DnsPropagationBench "$@"
    ;;
  member)
    need_build_tools
    "$home/scripts/install-servers.sh" mysql bind >&2
    build
    run_java benchmarks org.haarbiter.bench.MemberBench "$@"
    ;;
  simulate)
    need_build_tools
    build
    # shellcheck disable=SC2034
    java_flags="-Xmx1g -Xmn64m -XX:+UseParallelGC -XX:+UseTransparentHugePages"
    run_java simulator org.haarbiter.sim.SimulatorMain "$@"
    ;;
  fuzz)
    inputs=1500000
    seed=
    while [ $# -gt 0 ]; do
      case $1 in
        --inputs) inputs=${2:?--inputs needs a number} ;;
        --seed) seed=-Dfuzz.seed=${2:?--seed needs a number} ;;
        *) die "unknown option $1 (must be --inputs or --seed)" ;;
      esac
      shift 2
    done
    need_build_tools
    cd "$home"
    mvn -B -q -pl ha-common,dns-adapter/server,ha-agent,ha-master -am -Dspotless.check.skip -Dsurefire.failIfNoSpecifiedTests=false \
      -Dtest='*FuzzTest' -Dfuzz.inputs="$inputs" ${seed:+"$seed"} test 2>&1 |
      grep --line-buffered -E '^fuzz |ERROR|reader '
    ;;
  beside) beside "$@" ;;
  -h | --help | "") usage ;;
  *) die "unknown bench '$command' (see --help)" ;;
esac
