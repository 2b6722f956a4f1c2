#!/usr/bin/env bash
# Creates the CDS archives that speed up the start of masters, agents and hactl: scripts/archive-classes.sh [FILE]
# Three masters elect a leader on loopback, with their own directory and certificates. The first writes its archive to FILE, or by
# default where the ha-master next to this script expects it. Without FILE, the agent's and hactl's archives are created too, if those
# programs are next to this script. Run it again after each build and for each JVM; an archive older than the build is ignored.
# demo.sh and bench.sh run it when they build, and the Debian packages when they are configured.
set -euo pipefail
scripts=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")" && pwd)
. "$scripts/launch.sh"
work=$(mktemp -d)
masters=()
clean_up() {
  [ "${#masters[@]}" -eq 0 ] || kill "${masters[@]}" 2>/dev/null || true
  wait
  rm -rf "$work"
}
trap clean_up EXIT

has() { [ -f "$home/$1.jar" ] || [ -d "$home/$1/target/lib" ]; }

# train MODULE PROGRAM ARGUMENTS...: creates the archive of a program that runs its startup code alone and exits.
train() {
  local jar libraries archive
  find_program "$1"
  rm -f "$archive"
  if ! HA_ARBITER_ARCHIVE_TO=$archive timeout 60 "$scripts/$2" "${@:3}" >"$work/log" 2>&1; then
    echo "archive-classes.sh: could not create the CDS archive of $2, which will start more slowly:" >&2
    tail -n 3 "$work/log" >&2
  fi
}

if [ $# -eq 0 ]; then
  ! has ha-cli || train ha-cli hactl
  mkdir "$work/agent"
  ! has ha-agent || train ha-agent ha-agent "$work/agent"
  has ha-master || exit 0
fi
find_program ha-master
archive=${1:-$archive}
timeout_seconds=60

# Other users of this host can connect to loopback. Without TLS, they could impersonate a master or send commands.
certs=$work/certs
for what in ca "master m1 127.0.0.1" "master m2 127.0.0.1" "master m3 127.0.0.1" "user viewer"; do
  # shellcheck disable=SC2086
  "$scripts/make-certs.sh" --dir "$certs" --days 1 --cluster cds-training $what >/dev/null
done

# await PATTERN FILE...: returns 0 once a file contains PATTERN, 1 if a master exits first or on timeout.
await() {
  local pattern=$1 until=$((SECONDS + timeout_seconds)) master
  shift
  until grep -qs "$pattern" "$@"; do
    [ "$SECONDS" -lt "$until" ] || return 1
    for master in "${masters[@]}"; do
      kill -0 "$master" 2>/dev/null || return 1
    done
    sleep 0.1
  done
}

# elect: starts all three masters; returns 1 if a port is in use or no leader is elected.
elect() {
  local port=$((20000 + RANDOM % 10000)) i
  rm -rf "${work:?}"/m*
  for i in 1 2 3; do
    mkdir "$work/m$i"
    cat >"$work/m$i/ha-master.yaml" <<YAML
cluster-id: cds-training
name: m$i
masters:
  m1: {raft: "127.0.0.1:$port", agents: "127.0.0.1:$((port + 1))", admin: "127.0.0.1:$((port + 2))"}
  m2: {raft: "127.0.0.1:$((port + 3))", agents: "127.0.0.1:$((port + 4))", admin: "127.0.0.1:$((port + 5))"}
  m3: {raft: "127.0.0.1:$((port + 6))", agents: "127.0.0.1:$((port + 7))", admin: "127.0.0.1:$((port + 8))"}
data-directory: $work/m$i/raft
audit-file: $work/m$i/audit.jsonl
tls: {certificate: $certs/master-m$i.crt, key: $certs/master-m$i.key, ca: $certs/ca.crt, revoked-serials-file: $certs/revoked-serials}
initial-settings: {access: {certificates: {viewer: viewer, admin: admin}}}
YAML
  done
  masters=()
  HA_ARBITER_ARCHIVE_TO=$work/master.jsa "$scripts/ha-master" --config "$work/m1/ha-master.yaml" >"$work/m1/log" 2>&1 &
  masters+=($!)
  for i in 2 3; do
    "$scripts/ha-master" --config "$work/m$i/ha-master.yaml" >"$work/m$i/log" 2>&1 &
    masters+=($!)
  done
  await 'leading in term' "$work"/m{1,2,3}/log && await 'is up' "$work/m1/log" && await 'warm-up simulated' "$work/m1/log" &&
    query_status $((port + 2))
}

# query_status PORT: calls the admin API, so that its classes are archived too.
query_status() {
  local response
  response=$(printf 'GET /v1/status?local=true HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' |
    timeout 20 openssl s_client -quiet -connect "127.0.0.1:$1" -CAfile "$certs/ca.crt" \
      -cert "$certs/user-viewer.crt" -key "$certs/user-viewer.key" 2>/dev/null)
  [[ $response == 'HTTP/1.1 200'* ]]
}

rm -f "$archive"
for attempt in 1 2 3; do
  if elect; then
    kill "${masters[0]}"
    wait "${masters[0]}" || true # 143: terminated by the signal
    if [ -s "$work/master.jsa" ]; then
      mv "$work/master.jsa" "$archive"
      exit 0
    fi
  fi
  kill "${masters[@]}" 2>/dev/null || true
  wait
done
echo "archive-classes.sh: could not create the masters' CDS archive in $attempt attempts, so they will start more slowly. The first master's log:" >&2
tail -n 20 "$work/m1/log" >&2
exit 1
