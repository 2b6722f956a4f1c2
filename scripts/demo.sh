#!/usr/bin/env bash
# Demonstrates a failover on real servers: three masters, a group of three database servers (or two clusters), BIND, and
# a client that writes continuously through the DNS name. It injects a fault into the primary, and prints the client's
# outage and any lost acknowledged writes. Everything runs on loopback and is removed at the end.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"

usage() {
  cat <<'EOF'
usage: scripts/demo.sh [--engine mysql|mariadb|redis|elasticsearch] [--fault kill|hang|partition|power-loss|switchover]
                       [--wait REPLICAS] [--heavy] [--verbose] [--json] [--keep]
       scripts/demo.sh --workload member [--light] [--fault kill|hang|partition|site|redis|broker|elasticsearch] [--json] [--keep]
       scripts/demo.sh --workload migration [--json]

  --engine ENGINE    mysql (default), mariadb, redis or elasticsearch. With elasticsearch, each member is a cluster.
                     Without this option, the demo uses MariaDB if MySQL cannot be installed or started.
  --fault FAULT      kill (SIGKILL; default), hang (SIGSTOP), partition (isolates the primary's host; needs root),
                     power-loss (the host disappears with its agent; needs root), or
                     switchover (no fault: hactl moves the primary).
  --wait REPLICAS    With redis, the client waits after each write until this many replicas have it (WAIT). Otherwise
                     Redis acknowledges unreplicated writes, which a failover can lose.
  --heavy            Four servers in two sites and 1,000 writes a second, instead of the README's three servers in one site and 200.
                     With mysql or mariadb, an application also makes 100 bank transfers a second through ha-client. This
                     saturates two cores, so the replicas lag and the outage is longer.
  --verbose          Also print the group's state, what the agents observed, and the time of each phase.
  --json             Print a JSON object as the last line: the conditions, outage_ms, phases_ms, acked, lost, two_writers_ms.
  --workload member  Run the member service instead of a plain client, with a cache in each of two sites, two search clusters
                     and RocketMQ (docs/member-service/tutorial.md). At the end, its clients' ledger is compared with all
                     servers. Adds the faults redis, broker and elasticsearch, which kill the active server of that kind,
                     and site, which runs the service in two data centres and isolates one (needs root).
  --light            With --workload member: one MySQL group, without caches, search or brokers. For kill, hang and partition.
  --workload migration
                     Migrate 20,000 members from PostgreSQL under load and faults, and check both databases
                     (docs/member-service/migration.md).
  --keep             Leave everything running until Ctrl-C, so that you can try hactl.

The demo uses the default timing profile, but no cooldown between failovers, so that you can fail one primary after another.
For the same reason, a former primary disconnects its clients for 1 s instead of 40 s.
EOF
}

engine=mysql
fault='kill'
may_fall_back=true
servers=(bind)
program=Demo
light=false
arguments=()
while [ $# -gt 0 ]; do
  case $1 in
    --engine | --fault | --wait)
      [ $# -ge 2 ] || die "$1 needs a value (see --help)"
      [ "$1" = --engine ] && engine=$2 may_fall_back=false
      [ "$1" = --fault ] && fault=$2
      arguments+=("$1" "$2")
      shift
      ;;
    --workload)
      case ${2:-} in
        member) program=MemberDemo ;;
        migration) program=MigrationDemo ;;
        *) die "--workload ${2:-}: must be member or migration" ;;
      esac
      shift
      ;;
    --light) light=true ;;
    --json | --keep | --heavy | --verbose) arguments+=("$1") ;;
    -h | --help)
      usage
      exit 0
      ;;
    *) die "unknown option '$1' (see --help)" ;;
  esac
  shift
done
case $engine in mysql | mariadb | redis | elasticsearch) ;; *) die "--engine $engine: must be mysql, mariadb, redis or elasticsearch" ;; esac
[[ $program != Demo || $fault == @(kill|hang|partition|power-loss|switchover) ]] ||
  die "--fault $fault: must be kill, hang, partition, power-loss or switchover"
if [[ $program != Demo && " ${arguments[*]} " =~ \ (--engine|--wait|--heavy|--verbose)\  ]]; then
  die "${BASH_REMATCH[1]} cannot be combined with --workload (see --help)"
elif $light; then
  [ "$program" = MemberDemo ] || die "--light needs --workload member"
  arguments+=(--light)
elif [ "$program" = MemberDemo ]; then
  servers+=(redis elasticsearch rocketmq)
elif [ "$program" = MigrationDemo ]; then
  [ "${arguments[*]:---json}" = --json ] || die "--workload migration accepts only --json, got ${arguments[*]}"
  servers+=(postgresql)
fi

need_build_tools
# The testkit does not contain the member service, whose consumer also feeds Elasticsearch.
module=benchmarks package=bench.member
if [ "$program" = Demo ]; then
  package=demo
  [ "$engine" = elasticsearch ] || module=testkit
fi

# run_demo OPTION...
run_demo() { run_java "$module" "org.haarbiter.$package.$program" "${arguments[@]}" "$@"; }

if [ "$program" != Demo ] || ! $may_fall_back; then
  install_and_build "$module" "$engine" "${servers[@]}"
  run_demo
  exit
fi

install_and_build "$module" "${servers[@]}"
if "$home/scripts/install-servers.sh" mysql; then
  status=0
  run_demo || status=$?
  # Demo.SERVERS_DID_NOT_START. Another engine must not hide any other failure.
  [ "$status" = 3 ] || exit "$status"
  say "MySQL could not be started, so the demo uses MariaDB. On Ubuntu, AppArmor confines an installed MySQL to its own directories."
else
  say "MySQL could not be installed, so the demo uses MariaDB."
fi
"$home/scripts/install-servers.sh" mariadb
run_demo --engine mariadb
