#!/usr/bin/env bash
# Runs benchmarks. Results depend on the machine and its current load: compare only results of the same run.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"
. "$home/scripts/containers.sh"

usage() {
  cat <<'EOF'
usage: scripts/bench.sh failover [--runs N] [--engine mysql|mariadb|redis|elasticsearch]
                                 [--fault kill|hang|partition|power-loss|switchover] [--client dns|vip|any|sentinel] [--members N] [--rate WRITES_PER_SECOND] [--wait REPLICAS]
                                 [--profile fast|normal|wan] [--warm] [--nodes N] [--embedded-dns] [--baseline script|containers] [--watchers N] [--json]
                                 [--sysbench RATE [--seconds N]]
       scripts/bench.sh overhead [--engine mysql,mariadb,redis] [--seconds N] [--rounds N] [--work DIRECTORY] [--json]
                                 [--large-transaction] [--set NAME=VALUE|tls]...
       scripts/bench.sh harm [--engine mysql,mariadb,redis] [--event NAME,...] [--seconds N] [--tables N] [--json]
       scripts/bench.sh applications [--engine mysql|mariadb] [--fault switchover,kill,hang,power-loss,partition] [--tuned] [--limit SECONDS]
                                     [--route dns,vip,haproxy,ha-client,ha-client-commits] [--switchovers N] [--watchers N] [--json]
       scripts/bench.sh peers [--peer NAME,...] [--engine mysql|mariadb|redis] [--settings NAME,...] [--fault kill,hang,power-loss,partition,pause] [--json]
       scripts/bench.sh publish [--only NAME,...] [--trial]
       scripts/bench.sh masters [--runs N] [--load-seconds N] [--profile fast|normal|wan] [--json]
       scripts/bench.sh idle [--engine mysql|mariadb] [--profile fast|normal|wan] [--shared GROUPS] [--settle SECONDS] [--seconds SECONDS] [--json]
       scripts/bench.sh installed [--engine mysql|mariadb] [--settle SECONDS] [--seconds SECONDS] [--statements] [--json]
       scripts/bench.sh faults [--rounds N] [--seed S] [--scenario NAME]... [--engine mysql|mariadb|redis]
                               [--profile fast|normal|wan] | --list
       scripts/bench.sh load [--seconds N] [--profile fast,normal,wan] [--groups 1,4,12] [--engine mysql|mariadb|redis]
                             [--extra-engine redis|mariadb|mysql] [--rate WRITES_PER_SECOND] [--kill-interval SECONDS] [--work DIRECTORY] [--json]
       scripts/bench.sh crash-rejoin [--crashes N] [--seed S] [--mysql 8.0|8.4]
       scripts/bench.sh cancel-window [--runs N] [--profile fast|normal|wan]
       scripts/bench.sh site [--groups N] [--profile fast|normal|wan] [--json]
       scripts/bench.sh site --return [--groups N] [--profile fast|normal|wan]
       scripts/bench.sh survive [--engine mysql|mariadb] [--delays 0,2,30] [--seconds N] [--leader-site north|south|west] [--json]
       scripts/bench.sh fleet [--groups N] [--masters 1|3] [--seconds N] [--runs N] [--watchers N] [--json] [FLEET OPTION]...
       scripts/bench.sh mass-failure [--groups N] [--fault join,upgrade,kills,site] [--masters 1|3] [FLEET OPTION]...
       scripts/bench.sh dns-conformance [--server embedded|BIND|Knot|PowerDNS] [--packets N] [--seed N]
       scripts/bench.sh member [--runs N] [--shards 16,1000] [--beside CHECKOUT] [--throughput-only | --lookups-only | --idle-only] [--rounds N] [--seconds N] [--json]
       scripts/bench.sh member --members N [--beside CHECKOUT] [--seconds N] [--json]
       scripts/bench.sh migration [--members N] [--json]
       scripts/bench.sh simulate [--seeds N] [--from N] [--step N] [--seed N] [--groups N] | --minutes N [--offset M]
       scripts/bench.sh fuzz [--inputs N] [--seed N]
       scripts/bench.sh beside CHECKOUT ROUNDS failover|idle [OPTION]...

  Every benchmark uses the default timing profile, normal, unless --profile names another. faults, load, fleet and mass-failure
  reuse their processes, so all but their first failovers are warm.

  The data is in memory if /dev/shm has 4 GB free, and 1 ms is added to each flush of a server, agent or master. Every benchmark
  accepts --flush-millis MS to change that. The default is 0 with --work and --baseline containers, which use a real disk. It is
  also 0 for member, installed and publish; the latter gives the option to each benchmark that needs it.

  overhead, harm, peers, applications and survive run the arbiter with TLS, also for the replication of MySQL and MariaDB. So do
  fleet, mass-failure, and site without --return.

  failover   Injects a fault into the primary of a real group under load, N times (default 5). Each run starts new masters, agents
             and servers, and measures their first failover with a client that uses the DNS name. Prints min, median, p99 and max
             of the client's outage and of each phase. Exits with 1 if an acknowledged write was lost or two servers accepted writes
             at once. Redis acknowledges unreplicated writes, so its lost writes are only counted, unless --wait 1 is given.
               --warm           Reuse the processes and discard three warm-up failovers. Results are better than in production.
               --client vip     Alternate between a client of the virtual IP and one of the DNS name, N runs each. Each server's host is
                                a network namespace (needs root and IPv6).
               --baseline script
                                Also switch the SQL servers with a script that has no quorum and no log, as a baseline.
               --baseline containers
                                Repeat the runs with the same group of three in the containers of compose.yaml, with sidecar agents.
               --watchers N     Repeat the runs while N clients poll the group's status.
               --sysbench RATE  Also run oltp_write_only at this rate, from 120 s (--seconds) before the fault.
  overhead   Prints the throughput and p99 latency of three servers with asynchronous replication, with plain semi-sync, and as an
             adopted group, each for 10 s (--seconds). The load is sysbench's oltp_write_only, or redis-benchmark's SET; Redis has no
             semi-sync. Exits with 1 if a client gets an error.
               --rounds N       Repeat all runs on new servers, and print the medians.
               --work DIRECTORY Keep the data on the disk of this directory.
               --large-transaction
                                Also print how long a transaction of 100 MB stalls another client's commits.
               --set NAME=VALUE Instead, compare plain semi-sync with and without this setting; tls encrypts the replication.
  harm       Runs the same load, at 60 % of the capacity, on three servers without and with the arbiter (needs root). Adds one event
             at a time, for 10 s (--seconds): none, batch-job, schema-change, backup, connection-storm, slow-disk, busy-cpu, many-tables
             (20,000, or --tables), agent-restarts and master-restarts. Prints the throughput and the longest stall of both
             runs. Exits with 1 after an error, a switch or the exit of a server.
  peers      Runs the arbiter and its peers on the same servers, through the same faults, each with its usual client (needs root; about
             an hour). From 10 s before the fault, the primary also has 100 (MySQL) or 300 (MariaDB) sysbench transactions, or 15,000
             Redis writes, a second.
             The names are arbiter, sentinel, mha, group-replication and orchestrator, which is not installed for you:
             set HA_ORCHESTRATOR to its absolute path. The fault pause stops the primary's host for 1 s. Prints the outage, the
             acknowledged writes lost and the time with two writers. Exits with 1 if a run fails or the arbiter breaks a guarantee.
               --settings NAME  defaults, tuned, or for Sentinel also tuned-min-replicas.
  publish    Measures every figure of the documentation three times, in interleaved rounds, into integration-tests/benchmarks/results.json
             (needs root, HA_ORCHESTRATOR, a clean checkout and a quiet machine; see docs/contributing/development.md).
               --only NAME      Only these benchmarks, such as redis-sentinel-tuned or site.
               --trial          One round on any machine, into target/publish/trial.json.
  masters    Times N elections (default 10), after the second master starts and after the leader is killed. Then counts leader
             changes while all CPUs are busy for 180 s (--load-seconds).
  idle       Prints the CPU time and memory of each master and agent of an idle group. With --shared, one more agent process
             serves that many additional groups of 3 servers.
  installed  Installs the packages on Debian 13 hosts as in "Go to production", with TLS and Prometheus (needs root). Prints the CPU
             time and memory of the idle group's processes, and its servers' sessions, statements and aborted connections, beside
             those before the installation. --statements lists the statements. No flush is delayed.
  faults     Runs fault scenarios on real groups, in an order derived from the seed. Each host is a network namespace (needs root),
             with clients on both sides of a partition. Checks the clients' history and prints one line per scenario. Exits with 1
             if a check fails, and prints the location of that run's logs. --list lists the scenarios.
  load       Overloads this machine with groups, clients, busy processes and builds, and kills primaries, for 300 s (--seconds) per
             profile. Prints unnecessary switches, servers killed by agents, leader changes and groups that stayed down, and the same
             for two groups under Redis Sentinel. Exits with 1 if a group stayed down, or if any of these occur with the profile normal.
  crash-rejoin
             Crashes MySQL primaries N times (default 200) under DML, DDL, XA and log rotation, also during the truncation of the
             binary log and during recovery. Prints how and when each rejoined. Exits with 1 if the members' data then differs.
             Every 25 crashes use a new group and the next seed.
  applications
             Runs a HikariCP application on each route beside the probe, through one fault of each kind. Prints each one's time without
             writes, failed transactions and queries, unknown commits, time from the fault until its latency is normal, time for
             which it still read from the old primary, and usual latency. Waits for up to 60 s (--limit). Needs root.
               --tuned          Use timeouts and a DNS cache of 1 s, instead of the defaults.
               --switchovers N  Instead, N switchovers under 500 transactions per second through ha-client.
               --watchers N     The masters also serve N idle ha-client processes.
  cancel-window
             Cuts a MariaDB primary off from its replicas N times (default 30), and prints the time from the start of a commit until the
             agent resets its connection. A query timeout that expires earlier completes the commit without a replica. Needs root.
  site       Fails a site that holds the leader and the primaries of N groups (default 50), and prints each group's write outage.
             The servers are in memory; agents, connections, masters and DNS are real.
  survive    Prints the commit latency and throughput of asynchronous replication, survive host and survive site, each for 10 s
             (--seconds), with these round-trip times in ms between the sites. Then cuts the power of the primary's site, north, and
             prints the outage; by default the leader is in the west. Exits with 1 if the group fails over before that, or loses a
             write. Needs root.
  fleet      Runs masters with N groups (default 500) of 4 fake members that send real heartbeats. Prints each master's memory and
             CPU time, and the duration of hactl status and hactl group list.
  mass-failure
             Starts N such groups (default 100), adds a master, upgrades everything, kills a tenth of the primaries within a
             second, and fails the leader's site. Prints the outages. Exits with 1 after an unnecessary switch or overlapping leases.
             FLEET OPTIONs: --profile fast|normal|wan; --heartbeat-interval-millis N, if this machine cannot sustain the profile's rate.
  dns-conformance
             Sends valid, malformed and random packets to the embedded DNS server. Prints
             PASS or FAIL per check, and exits with 1 on any FAIL. --server sends the packets to another server.
  member     Kills the primary under the member service (docs/member-service/design.md) N times (default 1; later runs are warm).
             Compares its clients' outage with that of plain clients, the cost of a binding and a read with a plain insert and select,
             and the latency with few and with many shards. It first measures the lookups, reads and bindings per second of service
             CPU time, including JIT compilation, with --beside also for another built checkout.
               --members N      Instead, print the rate, latency and cache hits of a skewed load on N members, with a warm cache and
                                an emptied one, each for 60 s (--seconds), and the cores that 20,000 requests a second would need.
  migration  Migrates N members (default 1,000,000) from PostgreSQL under load. Kills the copy, a service instance and the MySQL
             primary, and restarts PostgreSQL. Prints the longest time without a binding, and exits with 1 if any was lost.
  simulate   Runs the arbiter's cores through N simulated histories with faults, and checks the invariants in each. With --groups,
             each history is a mass failure in a fleet of that size, with repeated leader changes.
             --from 8 --step 10 runs only the seeds with late, missing and partial probe responses.
               --minutes N      Run seeds of all ranges for this long.
               --offset M       Skip the first M seeds of each range, modulo 50,000,000.
  fuzz       Feeds N malformed inputs (default 1,500,000) to each network decoder, and prints how many were accepted. Exits
             with 1 at the first input that is neither handled nor rejected cleanly, and prints it.
  beside     Runs failover or idle alternately in another checkout (git worktree add CHECKOUT REVISION) and in this one, ROUNDS times
             each, because a machine's speed varies over minutes. Prints the outages or the agents' memory side by side.
EOF
}

# beside CHECKOUT ROUNDS BENCH OPTIONS...
beside() {
  local other=${1:-} rounds=${2:-} bench=${3:-} pattern unit round side
  [ -x "$other/scripts/bench.sh" ] || die "beside: '$other' has no scripts/bench.sh (must be a checkout of this project)"
  [ "$HA_FLUSH_MILLIS" = 0 ] || grep -q flush-millis "$other/scripts/bench.sh" ||
    die "beside: '$other' cannot delay flushes, so give --flush-millis 0. Its servers also have other settings."
  [[ $rounds =~ ^[1-9][0-9]?$ ]] || die "beside: '$rounds' rounds (must be 1 to 99)"
  case $bench in
    failover) pattern='s/^run *[0-9]*: outage *\([0-9.]*\) ms.*/\1/p' unit='outage, ms' ;;
    idle) pattern='s/^agent.* \([0-9]*\) MB$/\1/p' unit='agent memory, MB' ;;
    *) die "beside: benchmark '$bench' (must be failover or idle)" ;;
  esac
  shift 2
  local -A checkout=([other]=$other [this]=$home) results=([other]='' [this]='')
  local output
  for ((round = 1; round <= rounds; round++)); do
    # Alternate which checkout runs first.
    for side in $([ $((round % 2)) = 1 ] && echo other this || echo this other); do
      output=$("${checkout[$side]}/scripts/bench.sh" "$@" 2>&1) ||
        die "round $round failed in ${checkout[$side]}:"$'\n'"$(tail -n 20 <<<"$output")"
      output=$(sed -n "$pattern" <<<"$output")
      echo "round $round, $side: $(xargs <<<"$output")"
      results[$side]+=$output$'\n'
    done
  done
  for side in other this; do
    printf %s "${results[$side]}" | sort -n | awk -v name="$side: $unit" '{ v[NR] = $1 }
      END { printf "%-20s min %6.1f  median %6.1f  p90 %6.1f  max %6.1f  (of %d)\n", name, v[1], (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2, v[int((9 * NR + 9) / 10)], v[NR], NR }'
  done
}

# Installs the hosts, and builds the Debian packages. The latter removes the jars, so it must precede build.
prepare_packages() {
  "$home/scripts/install-servers.sh" debian-hosts prometheus bind >&2
  [ -z "${HA_PREBUILT:-}" ] || return 0
  lock_build
  maven_package "$home/target/build.log" -Pquick,packages -pl ha-master,ha-agent,ha-cli -am \
    -Drpm.skip -Dcyclonedx.skip -Dflatten.skip -Dmaven.source.skip -Dmaven.javadoc.skip
  exec 9>&-
}

# For a process that stands in for the agents of many hosts. Only the C2 compiler uses the CPU's instructions for TLS.
# Each agent's TLS context encrypts its key in memory. With the default of 10,000 rounds, a fleet would take minutes.
fleet_java_flags='-Xmx2g -XX:+UseG1GC -Dkeystore.pkcs12.keyPbeIterationCount=1'

flush_millis=1
[[ ! " $* " =~ \ (--work[\ =]|--baseline[\ =]containers) ]] || flush_millis=0
[[ ${1:-} != @(member|publish|installed) ]] || flush_millis=0
take_flush_option "$flush_millis" "$@"
set -- "${other_arguments[@]}"
command=${1:-}
[ $# -gt 0 ] && shift
if [[ $(usage) == *"bench.sh $command "* && $command != @(simulate|fuzz|beside) && $HA_FLUSH_MILLIS != 0 ]]; then
  "$home/scripts/install-servers.sh" cc >/dev/null
  say "$HA_FLUSH_MILLIS ms is added to each flush (--flush-millis)" >&2
fi
case $command in
  overhead | harm)
    engines=(mysql mariadb redis)
    [[ ! " $* " =~ \ --engine[\ =](((mysql|mariadb|redis),?)+)\  ]] || IFS=, read -ra engines <<<"${BASH_REMATCH[1]}"
    tools=(bind sysbench) bench=OverheadBench
    if [ "$command" = harm ]; then
      [ "$(id -u)" = 0 ] || die "harm needs root, to mount the servers' disks"
      tools+=(dba-tools) bench=harm.HarmBench
    fi
    need_build_tools
    "$home/scripts/install-servers.sh" "${engines[@]}" "${tools[@]}" >&2
    build
    run_java benchmarks "org.haarbiter.bench.$bench" "$@"
    ;;
  failover | idle)
    engine=mysql
    previous=
    for argument in "$@"; do
      [ "$previous" = --engine ] && engine=$argument
      previous=$argument
    done
    need_build_tools
    "$home/scripts/install-servers.sh" "$engine" bind >&2
    [[ " $* " != *" --sysbench"* ]] || "$home/scripts/install-servers.sh" sysbench >&2
    if [[ " $* " == *" --baseline"[\ =]"containers "* ]]; then
      trap stop_containers EXIT
      prepare_containers >&2
      [ -z "${HA_NO_CONTAINERS:-}" ] || die "--baseline containers needs a container engine: $HA_NO_CONTAINERS"
    fi
    build
    if [ "$command" = idle ]; then
      run_java benchmarks org.haarbiter.bench.IdleBench "$@"
    else
      run_java benchmarks org.haarbiter.bench.FailoverBench "$@"
    fi
    ;;
  installed)
    [ "$(id -u)" = 0 ] || die "installed needs root, to boot systemd containers"
    need_build_tools
    prepare_packages
    build
    run_java benchmarks org.haarbiter.bench.InstalledBench "$@"
    ;;
  peers)
    need_build_tools
    "$home/scripts/install-servers.sh" mysql mariadb redis bind sysbench >&2
    "$home/scripts/install-servers.sh" mysql-8 mha >&2 || say "continuing without the peers that could not be installed" >&2
    build
    run_java benchmarks org.haarbiter.bench.peers.PeersBench "$@"
    ;;
  publish)
    need_build_tools
    # Otherwise the comparison could mix versions of MySQL, or lack MHA.
    [[ " $* " == *" --trial "* ]] || "$home/scripts/install-servers.sh" mysql mysql-8 mariadb redis bind haproxy mha >&2
    [[ " $* " == *" --only"[\ =]* && $* != *installed* ]] || prepare_packages
    build
    run_java benchmarks org.haarbiter.bench.results.PublishBench "$@"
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
  crash-rejoin)
    need_build_tools
    "$home/scripts/install-servers.sh" mysql bind >&2
    [[ " $* " != *" --mysql"* ]] || "$home/scripts/install-servers.sh" mysql-8 >&2
    build
    run_java benchmarks org.haarbiter.bench.CrashRejoinBench "$@"
    ;;
  applications)
    need_build_tools
    "$home/scripts/install-servers.sh" mysql mariadb bind haproxy >&2
    build
    run_java benchmarks org.haarbiter.bench.ApplicationsBench "$@"
    ;;
  cancel-window)
    need_build_tools
    "$home/scripts/install-servers.sh" mariadb bind >&2
    build
    run_java benchmarks org.haarbiter.bench.CancelWindowBench "$@"
    ;;
  site)
    if [ "${1:-}" = --return ]; then
      shift
      need_build_tools
      "$home/scripts/install-servers.sh" mysql mariadb bind >&2
      build
      run_java benchmarks org.haarbiter.bench.SiteReturnBench "$@"
      exit
    fi
    need_build_tools
    "$home/scripts/install-servers.sh" mariadb bind >&2
    build
    java_flags=$fleet_java_flags run_java benchmarks org.haarbiter.bench.SiteLossBench "$@"
    ;;
  survive)
    need_build_tools
    "$home/scripts/install-servers.sh" mysql mariadb bind >&2
    build
    run_java benchmarks org.haarbiter.bench.SurviveBench "$@"
    ;;
  mass-failure)
    need_build_tools
    build
    java_flags=$fleet_java_flags run_java benchmarks org.haarbiter.bench.MassFailureBench "$@"
    ;;
  fleet)
    need_build_tools
    build
    # It queries the masters' heap sizes.
    export HA_ARBITER_JAVA_OPTIONS="${HA_ARBITER_JAVA_OPTIONS:-} -XX:-DisableAttachMechanism"
    java_flags=$fleet_java_flags run_java benchmarks org.haarbiter.bench.FleetBench "$@"
    ;;
  dns-conformance)
    need_build_tools
    "$home/scripts/install-servers.sh" bind knot powerdns >&2
    build
    run_java benchmarks org.haarbiter.bench.DnsConformance "$@"
    ;;
  member)
    need_build_tools
    "$home/scripts/install-servers.sh" mysql redis bind >&2
    build
    run_java benchmarks org.haarbiter.bench.MemberBench "$@"
    ;;
  migration)
    need_build_tools
    "$home/scripts/install-servers.sh" mysql postgresql bind >&2
    build
    run_java benchmarks org.haarbiter.bench.member.MigrationDemo --members 1000000 "$@"
    ;;
  simulate)
    need_build_tools
    build simulator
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
        *) die "unknown option '$1' (must be --inputs or --seed)" ;;
      esac
      shift 2
    done
    need_build_tools
    modules=(-pl "ha-common,dns-adapter/server,ha-agent,ha-master" -am)
    [ -n "${HA_PREBUILT:-}" ] || (cd "$home" && mvn -B -q "${modules[@]}" test-compile)
    maven_tests fuzz -q "${modules[@]}" -Dsurefire.failIfNoSpecifiedTests=false \
      -Dtest='*FuzzTest' -Dfuzz.inputs="$inputs" ${seed:+"$seed"} surefire:test 2>&1 |
      grep --line-buffered -E '^fuzz |ERROR|reader '
    ;;
  beside) beside "$@" ;;
  -h | --help | "") usage ;;
  *) die "unknown benchmark '$command' (see --help)" ;;
esac
