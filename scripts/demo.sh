#!/usr/bin/env bash
# Demonstrates a failover on real servers: three masters, a group of four database servers (or two clusters) in two sites, BIND, and a client
# that writes continuously through the DNS name. It injects a fault into the primary, and prints the timeline, the client's outage and any
# lost acknowledged writes. Everything runs on loopback and is removed at the end.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"

usage() {
  cat <<'EOF'
usage: scripts/demo.sh [--engine mysql|mariadb|redis|elasticsearch] [--fault kill|hang|partition|switchover]
                       [--wait REPLICAS] [--json] [--keep]
       scripts/demo.sh --workload member [--fault kill|hang|partition|site|redis|broker|elasticsearch] [--keep]

  --engine ENGINE             the servers: mysql (default), mariadb, redis, or elasticsearch, of which each member is a cluster
  --fault FAULT               kill (-9; default), hang (SIGSTOP), partition (the host cut off; needs root), or
                              switchover (none: hactl moves the primary)
  --wait REPLICAS             redis: the client waits after each write until so many replicas have it (WAIT). Without, Redis
                              acknowledges what no replica has yet, and that can be lost
  --json                      the last line is one JSON object: the conditions, outage_ms, phases_ms, acked, lost, two_writers_ms
  --workload member           in place of a bare client the service that binds accounts to members, with a cache in each of two centres, two
                              search clusters and RocketMQ between them (docs/explanation/member-service.md); its clients' ledger is compared with all servers
                              at the end. Three more faults: redis, broker and elasticsearch kill the server of that kind which is in use;
                              site cuts a whole data centre off (needs root)
  --keep                      leave everything running, for hactl to be tried; Ctrl-C ends it

The demo uses the default timing profile, but no cooldown between failovers, so that you can fail one primary after another.
EOF
}

engine=mysql
servers=(bind)
program=Demo
arguments=()
while [ $# -gt 0 ]; do
  case $1 in
    --engine | --fault | --wait)
      [ $# -ge 2 ] || die "$1 needs a value (see --help)"
      [ "$1" = --engine ] && engine=$2
      arguments+=("$1" "$2")
      shift
      ;;
    --workload)
      [ "${2:-}" = member ] || die "--workload ${2:-}: must be member"
      servers+=(redis elasticsearch rocketmq)
      program=MemberDemo
      shift
      ;;
    --json | --keep) arguments+=("$1") ;;
    -h | --help)
      usage
      exit 0
      ;;
    *) die "unknown option $1 (see --help)" ;;
  esac
  shift
done
case $engine in mysql | mariadb | redis | elasticsearch) ;; *) die "--engine $engine: must be mysql, mariadb, redis or elasticsearch" ;; esac

need_build_tools
say "bringing the real servers"
"$home/scripts/install-servers.sh" "$engine" "${servers[@]}"
build
run_java benchmarks "org.haarbiter.demo.$program" ${arguments[@]+"${arguments[@]}"}
