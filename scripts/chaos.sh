#!/usr/bin/env bash
# The chaos test: docs/contributing/chaos-test.md.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"

usage() {
  cat <<'EOF'
usage: scripts/chaos.sh [--engine mysql|mariadb|redis] [--seed N] [--minutes N] [OPTION]...

Injects random, overlapping faults into a real group with the default settings, and checks what its clients saw. No operator acts.
Needs root: each host is a network namespace with its own disks. Timelines, and the logs of failed episodes, go to target/chaos.

  --engine ENGINE          mysql (default), mariadb or redis.
  --seed N                 Determines the layouts and the faults, but not the servers' timing (default: random).
  --minutes N              Start episodes for this long (default: 10).
  --sites SITE,SITE,...    north, south or west for each of 2 to 4 members, the primary first (default: random layouts;
                           with --episode, north,north,south).
  --leader m1|m2|m3        The leader at the start of each episode. They are in the north, south and west.
                           A list such as m1,m3 names one for each episode in turn.
  --episode FAULT,...      Run this episode instead of random ones; may be repeated. A fault is KIND:TARGET@START+SECONDS:
                             KIND     kill, hang, pause, power-off, restart, shutdown, disk-full, kill-agent, restart-agent,
                                      switchover, isolate, drop-inbound, drop-outbound, cut-members, cut-masters, cut-link
                                      or packet-loss
                             TARGET   primary, replica1 to replica3, leader, follower, site (the primary's), other-site
                                      or third-site
                             START    seconds into the episode; or settled, once the sync set has dropped the hosts that stay lost
                             SECONDS  the time until the fault is healed; hold, until the group has recovered despite it; or never
  --soak N                 Instead of random episodes, N pauses of 0.1 to 10 s, with a crash after every twentieth, by default in
                           north,north,north. Prints what they cost. N is a multiple of 20; 200 take about half an hour.
  --endurance MINUTES      Instead of random episodes, failovers and rebuilds on one set of masters and agents with TLS, by default
                           in north,north,north. From 120 minutes on, it fails if their memory, threads or files do not level off.
  --query-timeout SECONDS  SQL clients cancel a slow statement with KILL QUERY (default: 1, 3 with --soak or --endurance; 0 for never).
  --automatic-rebuilds     Use the rebuild policy automatic also for a group in one site.
  --ha-client              Also run a bank application with ha-client in two sites, and check every answer about a commit.
  --requests RATE          Also open this many connections a second, each for one write, even if earlier ones have not returned.
  --sysbench RATE          Also run sysbench's oltp_write_only with 32 clients, at this many transactions a second.
  --batch-job              Also update 40,000 rows in one statement, with 10 s between two runs.
  --flush-millis MS        The time added to each flush of a server, agent or master (default: 1).
  --control                Run the same clients and faults without the arbiter, on stock servers with plain semi-sync (Redis:
                           asynchronous) replication. Prints what the clients saw, and does not judge it.

The exit code is 0 if every episode passed, 1 if one failed, and 2 for an invalid option.
EOF
}

take_flush_option 1 "$@"
engine=mysql previous=
for argument in "$@"; do
  case $argument in
    -h | --help) usage && exit 0 ;;
    --engine=*) engine=${argument#*=} ;;
  esac
  [ "$previous" != --engine ] || engine=$argument
  previous=$argument
done
[[ $engine =~ ^(mysql|mariadb|redis)$ ]] || (die "--engine must be mysql, mariadb or redis, got '$engine'") || exit 2
[ "$(id -u)" = 0 ] || die "network namespaces need root: run this script with sudo"

need_build_tools
install_and_build testkit "$engine" bind cc sysbench
run_java testkit org.haarbiter.testkit.chaos.ChaosMain "${other_arguments[@]}"
