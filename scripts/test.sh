#!/usr/bin/env bash
# Runs the gate, or with --full every test; docs/contributing/development.md describes the tiers. Installs the servers that the tier
# needs, stops whatever it starts, and can be run again.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"
. "$home/scripts/containers.sh"

usage() {
  cat <<'EOF'
usage: scripts/test.sh [--containers | --full]

  (no option)  The gate, at most 15 minutes on two cores: unit tests, scenarios, 200 simulator seeds, and on real servers
               the engine contract and a failover of MySQL, MariaDB, Redis and Elasticsearch.
               Installs these servers, BIND, Knot and Prometheus if they are missing.
  --containers Only the tests of the images and compose.yaml, about 10 minutes. Uses the running Docker engine, or as root starts
               one. Needs no registry; variables such as HA_MYSQL_IMAGE select other images (docs/contributing/development.md).
  --full       Every test, 2 to 3 hours: also Error Prone, 2,000 seeds, mutants, packages, containers, the browser and the documentation site.
               Also installs Valkey, the newest Redis, RocketMQ, PowerDNS, HAProxy, Chromium, systemd-nspawn and Sentinel clients.

Tests that partition the network or mount a file system need root with CAP_SYS_ADMIN. Otherwise they are listed as skipped.
Maven's complete output goes to target/test.log. The exit code is 0 if every class of the tier ran, no test failed,
and every skip was expected.
EOF
}

tier=gate
for option in "$@"; do
  case $option in
    --containers | --full) tier=${option#--} ;;
    -h | --help)
      usage
      exit 0
      ;;
    *) die "unknown option '$option' (expected --containers, --full, --help or no option)" ;;
  esac
done

# Reads Maven's output and prints one line for each test class that has finished.
progress() {
  local line result
  local finished='Tests run: ([0-9]+), Failures: ([0-9]+), Errors: ([0-9]+), Skipped: ([0-9]+), Time elapsed: ([0-9.]+) s.* -- in .*\.([^.]+)$'
  { grep --line-buffered --text -F 'Tests run: ' || true; } | while IFS= read -r line; do
    [[ $line =~ $finished ]] || continue
    result=ok
    [ $((BASH_REMATCH[2] + BASH_REMATCH[3])) -eq 0 ] || result=FAILED
    LC_ALL=C printf '%02d:%02d  %-6s %6.1f s  %s (%d run, %d skipped)\n' $((SECONDS / 60)) $((SECONDS % 60)) "$result" \
      "${BASH_REMATCH[5]}" "${BASH_REMATCH[6]}" $((BASH_REMATCH[1] - BASH_REMATCH[4])) "${BASH_REMATCH[4]}"
  done
}

need_build_tools
cd "$home"
say "installing missing servers"
if [ "$tier" = full ]; then
  scripts/install-servers.sh
  prepare_containers
  options=(-Ppackages,thorough)
  # Maven would not recompile classes that are up to date, so Error Prone would not see them.
  rm -rf ./{*,*/*}/target/{classes,test-classes}
elif [ "$tier" = containers ]; then
  prepare_containers
  options=(-Dit.groups=containers -Dtest=NoUnitTests -Dsurefire.failIfNoSpecifiedTests=false)
else
  scripts/install-servers.sh mysql mariadb redis elasticsearch bind knot prometheus
  options=('-Dit.groups=gate & !full-only')
fi
if [ "$(nproc)" -ge 4 ] && [ "$(id -u)" = 0 ] && unshare --net --mount true 2>/dev/null; then
  # Tests on real servers mostly wait: two classes at once, each in its own network namespace. On two cores they delay each other so much that healthy servers look dead.
  options+=(-Dit.forks=2 "-Dit.java=$home/integration-tests/system-tests/src/test/netns-jvm/bin/java")
fi

# Reports of an earlier run must not count. The stamp goes with the libraries, or demo.sh would trust a build that stopped halfway.
rm -rf ./{*,*/*}/target/{surefire,failsafe}-reports target/.built
forget_libraries
mkdir -p target
log=target/test.log
errors=()
SECONDS=0
if [ "$tier" = full ]; then
  say "building the documentation site"
  scripts/build-docs.sh || errors+=("The documentation has dead links, or its site did not build: run scripts/build-docs.sh.")
fi
say "building and running the $tier tier; Maven's output goes to $log"
# Maven continues after a failed test, and the report decides the exit code.
if ! mvn -B -ntp --fail-at-end -Dstyle.color=never -DskipITs=false -Dmaven.test.failure.ignore=true "${options[@]}" verify </dev/null 2>&1 |
  tee "$log" | progress; then
  say "the build failed:"
  grep --text -m 1 -A 40 'BUILD FAILURE' "$log" || tail -n 40 "$log"
  errors+=("The build failed, so some tests may not have run: see $log.")
fi
# The scanner is missing only if the build failed.
if [ -d integration-tests/testkit/target/lib ]; then
  say "searching the test reports for passwords"
  shopt -s nullglob
  run_java testkit org.haarbiter.testkit.cluster.SecretLeakScanner "$home"/{*,*/*}/target/*-reports ||
    errors+=("The search for passwords in the test reports failed: see above.")
fi
say "the $tier tier took $((SECONDS / 60)) min $((SECONDS % 60)) s"
"${JAVA_HOME:+$JAVA_HOME/bin/}java" integration-tests/testkit/src/main/java/org/haarbiter/report/TestReport.java "$home" "$tier" "$log" "${errors[@]}"
