#!/usr/bin/env bash
# Runs the gate, some suites, or every test; docs/contributing/development.md describes the tiers. Installs the servers
# that they need, stops whatever it starts, and can be run again.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"
. "$home/scripts/containers.sh"
. "$home/scripts/test-results.sh"

usage() {
  cat <<'EOF'
usage: scripts/test.sh [--full [--part 1/2|2/2] | --suite NAME...] [--resume] [--jobs N]
       scripts/test.sh --list [--json]

  (no option)   The gate, about 10 minutes on two cores: unit tests, scenarios, 50 simulator seeds, and on real servers the
                engine contract and failovers of MySQL, MariaDB and Redis.
  --suite ci    What CI runs after the gate: the slower unit tests, 200 seeds, the formatting of all files, a crash rejoin, and a
                tutorial on Debian hosts.
  --suite NAME  One suite of the full tier; --list gives its minutes after the build. May be repeated.
  --full        All suites of the full tier. Every test belongs to exactly one.
  --part N/2    One half of them. After both halves, --full --resume reports on the whole tier.
  --resume      Skip what has passed in any checkout with the same inputs (scripts/suites.txt), privileges and servers. Those results
                are part of the report. They are kept in HA_RESULTS_DIR (default: ~/.cache/ha-arbiter/results).
  --jobs N      Run up to N suites at once, in separate network namespaces (default: 2 as root, otherwise 1).
  --list        List the suites of the full tier; with --json, as an array of their names.

Missing servers are installed. Tests that partition the network or mount a file system need root with CAP_SYS_ADMIN, and are otherwise
listed as skipped. Maven's output and the reports are in target/tests. The exit code is 0 if every selected class ran, no test failed,
and every skip was expected.
EOF
}

all_suites=()
declare -A description sharing artifacts half minutes inputs
while read -r name mode built number usual text; do
  all_suites+=("$name")
  description[$name]=$text sharing[$name]=$mode artifacts[$name]=$built half[$name]=$number minutes[$name]=$usual
done < <(grep '^[a-z]' "$home/scripts/suites.txt")
# With half of the CPU time, the replicas fall behind their load, and a switchover is rejected.
sharing[gate/system]=alone

case $* in
  --list)
    for name in "${all_suites[@]}"; do
      printf '%-14s%s/2 %3d min  %s\n' "$name" "${half[$name]}" "${minutes[$name]}" "${description[$name]}"
    done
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

# The selection consists of jobs, each of which is one run of Maven. The gate and ci have three, and every other suite
# has one.
selection=() full=false part='' resume=false jobs=''
select_jobs() {
  local job
  for job in "$@"; do contains "$job" "${selection[@]}" || selection+=("$job"); done
}
while [ $# -gt 0 ]; do
  case $1 in
    --full) full=true ;;
    --part)
      [[ ${2:-} =~ ^[12]/2$ ]] || die "--part must be 1/2 or 2/2, got '${2:-}'"
      part=${2%/2}
      shift
      ;;
    --suite)
      { [[ ${2:-} =~ ^[a-z-]+$ ]] && contains "$2" ci "${all_suites[@]}"; } || die "--suite must be one of ci ${all_suites[*]}; got '${2:-}'"
      if [ "$2" = ci ]; then select_jobs ci/{system,unit,engines}; else select_jobs "$2"; fi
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
$full || [ -z "$part" ] || die "--part needs --full"
for name in "${all_suites[@]}"; do
  if $full && [[ -z $part || $part = "${half[$name]}" ]]; then select_jobs "$name"; fi
done
tier=suites
[ "${#selection[@]}" -gt 0 ] || tier=gate selection=(gate/{system,unit,engines})
if [ "$(id -u)" = 0 ] && unshare --net --mount true 2>/dev/null; then
  jobs=${jobs:-2}
else
  [ "${jobs:=1}" = 1 ] || die "--jobs $jobs needs root with CAP_SYS_ADMIN, because the suites use the same ports"
fi

cd "$home"
lock_build
output=target/tests
mkdir -p "$output"

# report JOB...: runs from its source, because a new clone whose results were all restored has no build.
report() {
  "${JAVA_HOME:+$JAVA_HOME/bin/}java" -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
    integration-tests/testkit/src/main/java/org/haarbiter/report/TestReport.java "$home" "$@"
}

# changed_sources: prints Spotless's patterns for the Java files that differ from the upstream branch, or else from
# HEAD. It prints nothing without Git or a repository, where Spotless's own ratchetFrom would fail.
changed_sources() {
  {
    git diff --name-only --relative "$(git merge-base HEAD '@{upstream}' || echo HEAD)" -- '*.java' &&
      git ls-files --others --exclude-standard -- '*.java'
  } 2>/dev/null | sed -n 's,.*/,.*/,p' | paste -sd , || true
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

# run_job JOB: runs a suite, or a part of the gate or of ci. Each line of its file "errors" fails the report.
run_job() {
  local job=$1 directory=$output/$1 arguments=(failsafe:integration-test) tagged="${1%/*} & !full-only" result=FAILED changed stat
  case $job in
    gate/unit)
      arguments=('-Dgroups=gate | !(ci | full-only)' -Dseeds=50 surefire:test)
      changed=$(changed_sources)
      [ -z "$changed" ] || arguments+=("-DspotlessFiles=$changed" spotless:check)
      ;;
    ci/unit) arguments=("-Dgroups=$tagged" -Dtest.forks=2 surefire:test spotless:check) ;;
    */engines) arguments+=("-Dgroups=$tagged & engines" -Pparallel-classes) ;;
    */system) arguments+=("-Dgroups=$tagged & !engines" -Dtutorial.max-gap-millis=10000) ;;
    unit) arguments=(-Pthorough surefire:test spotless:check) ;;
    engines | versions) arguments+=("-Dgroups=$job" -Pparallel-classes) ;;
    *) arguments+=("-Dgroups=$job") ;;
  esac
  # Only the host's network namespace has Docker's bridges, and the process events with which agents detect an exit.
  [ "$limit" = 1 ] || contains "$job" containers quick-start failover ||
    arguments+=("-Dit.java=$home/integration-tests/system-tests/src/test/netns-jvm/bin/java")
  {
    # Maven continues after a failed test, and the report decides the exit code.
    if ! maven_tests "$job" --fail-at-end -Dmaven.test.failure.ignore=true "${arguments[@]}" 2>&1 9>&- | tee "$directory/maven.log" | progress "$job"; then
      print_build_failure "$directory/maven.log"
      echo "Maven failed, so some tests may not have run: see $directory/maven.log." >&3
    fi
    [ "$job" != unit ] || scripts/build-docs.sh >"$directory/docs.log" 2>&1 ||
      echo "The documentation has dead links, or its site did not build: see $directory/docs.log." >&3
    [ "$job" != unit ] || scripts/check-scripts.sh >"$directory/shellcheck.log" 2>&1 ||
      echo "ShellCheck has found problems: see $directory/shellcheck.log." >&3
    run_java testkit org.haarbiter.testkit.cluster.SecretLeakScanner "$directory/reports" ||
      echo "The search for passwords in $directory/reports failed: see above." >&3
  } 3>"$directory/errors.new"
  mv "$directory/errors.new" "$directory/errors"
  # cutime and cstime in proc(5), in hundredths of a second. They omit processes that another parent has reaped, such as
  # Docker's.
  read -ra stat </proc/$$/stat
  echo "$SECONDS $(((stat[15] + stat[16]) / 100))" >"$directory/seconds"
  if report "$job" >"$directory/report.txt"; then
    result=passed
    if [ "$(list_files | input_digest "$job")" = "${inputs[$job]}" ]; then
      save_result "$job" "${inputs[$job]}-$machine" || say "cannot save the result in $results_dir, so --resume will repeat $job"
    else
      say "an input has changed during this run, so --resume will repeat $job"
    fi
  else
    # An earlier pass must not hide this failure.
    forget_result "$job" "${inputs[$job]}-$machine"
  fi
  say "$job $result in $((SECONDS / 60)) min $((SECONDS % 60)) s"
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

# Jobs must get equal shares of the CPUs. Otherwise the masters and agents of one, which have a high priority, would
# starve the servers of another. So each job is a session (autogroup in sched(7)). With cgroup v1 it is also a control
# group, which includes its systemd containers.
cgroups=/sys/fs/cgroup/cpu$(sed -nE 's/^[0-9]+:cpu(,cpuacct)?://p' /proc/self/cgroup)
start_job() {
  local limit=$jobs
  [ "${sharing[$1]:-}" != alone ] || limit=1
  await_jobs $((limit - 1))
  (
    if [ "$limit" -gt 1 ] && [ -w "$cgroups/cpu.shares" ]; then
      mkdir "$cgroups/ha-arbiter-$$-${1/\//-}"
      echo "$BASHPID" >"$cgroups/ha-arbiter-$$-${1/\//-}/cgroup.procs"
    fi
    # The job keeps the build's lock, because it outlives this script after SIGKILL. A server that a test leaves behind
    # must not.
    exec setsid bash -c "set -euo pipefail; $(declare -p home output limit started inputs class_inputs machine results_dir); $(declare -f); run_job $1"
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
  if contains containers "${pending[@]}" || contains quick-start "${pending[@]}"; then stop_containers; fi
}

install_servers() {
  case ${selection[*]} in
    gate/*) scripts/install-servers.sh mysql mariadb redis bind ;;
    'ci/system ci/unit ci/engines') scripts/install-servers.sh mysql mariadb redis bind prometheus systemd ;;
    *) scripts/install-servers.sh ;;
  esac
  # A suite's network namespace reaches no package mirror.
  ! contains benchmarks "${selection[@]}" || scripts/install-servers.sh faketime mha debian-hosts
  ! contains aging "${selection[@]}" || scripts/install-servers.sh debian-hosts
}

build_for_pending_jobs() {
  local name options=()
  for name in "${pending[@]}"; do
    [ "${artifacts[$name]:-}" != packages ] || options=(-Ppackages)
  done
  if [ "${#options[@]}" -eq 0 ] && contains ci/system "${pending[@]}"; then
    # The tutorial's hosts install only the Debian packages.
    options=(-Ppackages -Drpm.skip -Dcyclonedx.skip -Dflatten.skip -Dmaven.source.skip -Dmaven.javadoc.skip)
  fi
  ! contains unit "${pending[@]}" || options+=(-Pthorough)
  # Maven would not recompile classes that are up to date, so the static analysis would miss those of demo.sh and
  # bench.sh.
  if contains unit "${pending[@]}" || contains gate/unit "${pending[@]}"; then rm -rf ./{*,*/*}/target/{classes,test-classes}; fi
  maven_package "$output/build.log" "${options[@]}"
}

need_build_tools
if $resume; then
  install_servers
  machine=$(describe_machine "$tier" | digest)
fi
checksums=$(list_files) class_inputs=$(test_class_inputs) pending=()
for name in "${selection[@]}"; do
  inputs[$name]=$(input_digest "$name" <<<"$checksums")
  # The report rejects a saved skip whose prerequisite this machine now has.
  if $resume && restore_result "$name" "${inputs[$name]}-$machine" && report "$name" >/dev/null; then
    say "$name has already passed on these inputs"
  else
    pending+=("$name")
    rm -rf "${output:?}/$name"
    mkdir -p "$output/$name/reports"
    echo "$name did not finish." >"$output/$name/errors"
  fi
done

if [ "${#pending[@]}" -gt 0 ]; then
  trap clean_up EXIT
  started=$EPOCHSECONDS SECONDS=0
  say "installing missing servers and building; Maven's output goes to $output"
  # Both at once, as in install_and_build.
  trap explain_setup_failure ERR
  { { $resume || install_servers; } >&3 | build_for_pending_jobs; } 3>&1
  trap - ERR
  machine=$(describe_machine "$tier" | digest)
  ! contains containers "${pending[@]}" || prepare_containers
  ! contains quick-start "${pending[@]}" || prepare_fresh_machines
  scripts/bin/archive-classes.sh
  export HA_PREBUILT=1
  say "running ${pending[*]}, up to $jobs at a time"
  for name in "${pending[@]}"; do
    start_job "$name"
  done
  await_jobs 0
  say "the installation, the build and the tests took $((SECONDS / 60)) min $((SECONDS % 60)) s"
fi
report "${selection[@]}"
