#!/usr/bin/env bash
# Runs the gate, some suites, or every test; docs/contributing/development.md describes the tiers. Installs the servers that they need,
# stops whatever it starts, and can be run again.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"
. "$home/scripts/containers.sh"

usage() {
  cat <<'EOF'
usage: scripts/test.sh [--full | --suite NAME...] [--resume] [--jobs N]
       scripts/test.sh --list [--json]

  (no option)   The gate, at most 15 minutes on two cores: unit tests, scenarios, 200 simulator seeds, and on real servers the
                engine contract, failovers of MySQL, MariaDB and Redis, a join, an adoption and release, a rebuild and a crash rejoin.
  --suite NAME  One suite, about 15 minutes or less after the build. May be repeated.
  --full        All suites. Every test belongs to exactly one.
  --resume      Skip the suites that have passed on the same files. Their results are part of the report.
  --jobs N      Run up to N suites at once, in separate network namespaces (default: 2 as root, otherwise 1).
  --list        List the suites; with --json, as an array of their names.

Missing servers are installed. Tests that partition the network or mount a file system need root with CAP_SYS_ADMIN, and are otherwise
listed as skipped. Maven's output and the reports are in target/tests. The exit code is 0 if every selected class ran, no test failed,
and every skip was expected.
EOF
}

all_suites=()
declare -A description sharing artifacts
while read -r name mode built text; do
  all_suites+=("$name")
  description[$name]=$text sharing[$name]=$mode artifacts[$name]=$built
done < <(grep '^[a-z]' "$home/scripts/suites.txt")

case $* in
  --list)
    for name in "${all_suites[@]}"; do printf '%-14s%s\n' "$name" "${description[$name]}"; done
    exit 0
    ;;
  '--list --json')
    printf -v names '"%s",' "${all_suites[@]}"
    echo "[${names%,}]"
    exit 0
    ;;
esac

# contains WORD WORD...
contains() { [[ " ${*:2} " == *" $1 "* ]]; }

selection=() resume=false jobs=
while [ $# -gt 0 ]; do
  case $1 in
    --full) selection=("${all_suites[@]}") ;;
    --suite)
      [[ ${2:-} =~ ^[a-z-]+$ ]] && contains "$2" "${all_suites[@]}" || die "--suite must be one of ${all_suites[*]}; got '${2:-}'"
      contains "$2" "${selection[@]}" || selection+=("$2")
      shift
      ;;
    --resume) resume=true ;;
    --jobs)
      [[ ${2:-} =~ ^[1-8]$ ]] || die "--jobs must be 1 to 8, got '${2:-}'"
      jobs=$2
      shift
      ;;
    -h | --help)
      usage
      exit 0
      ;;
    *) die "unexpected option '$1' (see --help)" ;;
  esac
  shift
done
! $resume || [ "${#selection[@]}" -gt 0 ] || die "--resume needs --full or --suite"
if [ "$(id -u)" = 0 ] && unshare --net --mount true 2>/dev/null; then
  jobs=${jobs:-2}
else
  [ "${jobs:=1}" = 1 ] || die "--jobs $jobs needs root with CAP_SYS_ADMIN, because the suites use the same ports"
fi

cd "$home"
lock_build
output=target/tests
mkdir -p "$output"

# A digest of the checkout's files and their modes. It includes the user, who determines which tests are skipped, and omits logs, such
# as this script's redirected output.
tree_digest() {
  local files=(. \( -name target -o -name .git -o -name .idea -o -name .vscode -o -name '*.log' -o -name nohup.out \) -prune -o -type f)
  {
    id -u
    find "${files[@]}" -printf '%m %p\n'
    find "${files[@]}" -exec sha256sum {} +
  } | LC_ALL=C sort | sha256sum
}

# progress JOB: reads Maven's output and prints one line for each test class that has finished.
progress() {
  local line result elapsed
  local finished='Tests run: ([0-9]+), Failures: ([0-9]+), Errors: ([0-9]+), Skipped: ([0-9]+), Time elapsed: ([0-9.]+) s.* -- in .*\.([^.]+)$'
  { grep --line-buffered --text -F 'Tests run: ' || true; } | while IFS= read -r line; do
    [[ $line =~ $finished ]] || continue
    result=ok elapsed=$((EPOCHSECONDS - started))
    [ $((BASH_REMATCH[2] + BASH_REMATCH[3])) -eq 0 ] || result=FAILED
    LC_ALL=C printf '%02d:%02d  %-6s %6.1f s  %s: %s (%d run, %d skipped)\n' $((elapsed / 60)) $((elapsed % 60)) "$result" \
      "${BASH_REMATCH[5]}" "$1" "${BASH_REMATCH[6]}" $((BASH_REMATCH[1] - BASH_REMATCH[4])) "${BASH_REMATCH[4]}"
  done
}

# run_job JOB: runs a suite, or a part of the gate. Each line of its file "errors" fails the report.
run_job() {
  local job=$1 directory=$output/$1 arguments=(failsafe:integration-test) gate='gate & !full-only' result=FAILED
  case $job in
    gate/unit) arguments=(-DexcludedGroups=full-only surefire:test spotless:check) ;;
    gate/engines) arguments+=("-Dgroups=$gate & engines" -Pparallel-classes) ;;
    gate/system) arguments+=("-Dgroups=$gate & !engines" -Dtutorial.max-gap-millis=10000) ;;
    unit) arguments=(-Pthorough surefire:test spotless:check) ;;
    engines | versions) arguments+=("-Dgroups=$job" -Pparallel-classes) ;;
    *) arguments+=("-Dgroups=$job") ;;
  esac
  # Only the host's network namespace has Docker's bridges, and the process events with which agents detect an exit.
  [ "$limit" = 1 ] || contains "$job" containers failover gate/system ||
    arguments+=("-Dit.java=$home/integration-tests/system-tests/src/test/netns-jvm/bin/java")
  {
    # Maven continues after a failed test, and the report decides the exit code.
    if ! maven_tests "$job" --fail-at-end -Dmaven.test.failure.ignore=true "${arguments[@]}" 2>&1 9>&- | tee "$directory/maven.log" | progress "$job"; then
      grep --text -m 1 -A 40 'BUILD FAILURE' "$directory/maven.log" || tail -n 40 "$directory/maven.log"
      echo "Maven failed, so some tests may not have run: see $directory/maven.log." >&3
    fi
    [ "$job" != unit ] || scripts/build-docs.sh >"$directory/docs.log" 2>&1 ||
      echo "The documentation has dead links, or its site did not build: see $directory/docs.log." >&3
    run_java testkit org.haarbiter.testkit.cluster.SecretLeakScanner "$directory/reports" ||
      echo "The search for passwords in $directory/reports failed: see above." >&3
  } 3>"$directory/errors.new"
  mv "$directory/errors.new" "$directory/errors"
  [[ $job != gate/* ]] || return 0
  if run_java testkit org.haarbiter.report.TestReport "$home" "$job" >"$directory/report.txt"; then
    result=passed
    if [ "$(tree_digest)" = "$tree" ]; then
      echo "$tree" >"$directory/passed"
    else
      say "a file of the checkout has changed during this run, so --resume will repeat suite $job"
    fi
  fi
  say "suite $job $result in $((SECONDS / 60)) min $((SECONDS % 60)) s"
}

running=()
# await_jobs N: waits until at most N jobs are running.
await_jobs() {
  local index
  while [ "${#running[@]}" -gt "$1" ]; do
    sleep 0.5
    for index in "${!running[@]}"; do
      kill -0 "${running[index]}" 2>/dev/null || unset 'running[index]'
    done
  done
}

# Jobs must get equal shares of the CPUs. Otherwise the masters and agents of one, which have a high priority, would starve the servers of
# another. So each job is a session (autogroup in sched(7)). With cgroup v1 it is also a control group, which includes its systemd containers.
cgroups=/sys/fs/cgroup/cpu$(sed -nE 's/^[0-9]+:cpu(,cpuacct)?://p' /proc/self/cgroup)
start_job() {
  local limit=$jobs
  [ "${sharing[$1]:-}" != alone ] || limit=1
  await_jobs $((limit - 1))
  (
    if [ "$limit" -gt 1 ] && [ -w "$cgroups/cpu.shares" ]; then
      mkdir "$cgroups/ha-arbiter-$$-${1#*/}"
      echo "$BASHPID" >"$cgroups/ha-arbiter-$$-${1#*/}/cgroup.procs"
    fi
    # The job keeps the build's lock, because it outlives this script after SIGKILL. A server that a test leaves behind must not.
    exec setsid bash -c "set -euo pipefail; $(declare -p home output limit started tree); $(declare -f); run_job $1"
  ) &
  running+=($!)
  await_jobs $((limit - 1))
}

clean_up() {
  local sessions until=$((SECONDS + 30))
  sessions=$(IFS=, && echo "${running[*]}")
  if [ -n "$sessions" ] && pkill --session "$sessions"; then
    # The test JVMs' shutdown hooks stop the servers and remove the network namespaces.
    while [ "$SECONDS" -lt "$until" ] && pgrep --session "$sessions" >/dev/null; do sleep 0.2; done
    pkill -KILL --session "$sessions" || true
  fi
  [ ! -d "$cgroups" ] || find "$cgroups/" -type d -path "*/ha-arbiter-$$-*" -delete || true
  ! contains containers "${pending[@]}" || stop_containers
}

tree=$(tree_digest)
pending=() needs=() options=()
if [ "${#selection[@]}" -eq 0 ]; then
  selection=(gate)
  pending=(gate/system gate/unit gate/engines)
  needs=(mysql mariadb redis bind knot prometheus systemd)
  # The join runs on hosts that install the Debian packages.
  options=(-Ppackages -Drpm.skip -Dcyclonedx.skip -Dflatten.skip -Dmaven.source.skip -Dmaven.javadoc.skip)
  rm -rf "$output/gate"
else
  for name in "${selection[@]}"; do
    if $resume && [ -e "$output/$name/passed" ] && [ "$(<"$output/$name/passed")" = "$tree" ] &&
      run_java testkit org.haarbiter.report.TestReport "$home" "$name" >/dev/null 2>&1; then
      say "suite $name has already passed on these files"
    else
      pending+=("$name")
    fi
  done
  ! contains unit "${pending[@]}" || options+=(-Pthorough)
  for name in "${pending[@]}"; do
    [ "${artifacts[$name]}" != packages ] || contains -Ppackages "${options[@]}" || options+=(-Ppackages)
  done
fi
for name in "${pending[@]}"; do
  rm -rf "${output:?}/$name"
  mkdir -p "$output/$name/reports"
  echo "$name did not finish." >"$output/$name/errors"
done

need_build_tools
if [ "${#pending[@]}" -gt 0 ]; then
  trap clean_up EXIT
  say "installing missing servers"
  scripts/install-servers.sh "${needs[@]}"
  # A suite's network namespace reaches no package mirror.
  [[ ${pending[*]} != *benchmarks* ]] || scripts/install-servers.sh faketime mha
  started=$EPOCHSECONDS SECONDS=0
  say "building; Maven's output goes to $output"
  # Maven would not recompile classes that are up to date, so the static analysis would miss those of demo.sh and bench.sh.
  [[ ${pending[*]} != *unit* ]] || rm -rf ./{*,*/*}/target/{classes,test-classes}
  maven_package "$output/build.log" "${options[@]}"
  ! contains containers "${pending[@]}" || prepare_containers
  scripts/archive-classes.sh
  export HA_PREBUILT=1
  say "running ${pending[*]}, up to $jobs at a time"
  for name in "${pending[@]}"; do
    start_job "$name"
  done
  await_jobs 0
  say "the build and the tests took $((SECONDS / 60)) min $((SECONDS % 60)) s"
fi
run_java testkit org.haarbiter.report.TestReport "$home" "${selection[@]}"
