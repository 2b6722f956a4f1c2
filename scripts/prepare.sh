# Sourced by the scripts that build the project: their common prerequisites.
# shellcheck shell=bash
home=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

say() { echo "==> $*"; }
die() {
  echo "$(basename "$0"): $*" >&2
  exit 1
}

# need_build_tools: requires Java 25 and Maven 3.10 or newer.
need_build_tools() {
  local version
  version=$(javac -version 2>&1 | sed -n 's/^javac \([0-9]*\).*/\1/p') || true
  [ "${version:-0}" -ge 25 ] || die "javac must be version 25 or newer, got ${version:-none}: install JDK 25, and point JAVA_HOME and PATH to it"
  version=$(mvn --batch-mode --version 2>&1 | sed -n 's/^Apache Maven \([0-9.]*\).*/\1/p') || true
  printf '%s\n' 3.10 "${version:-0}" | sort --check=quiet --version-sort ||
    die "mvn must be version 3.10 or newer, got ${version:-none}: install it from maven.apache.org, and add its directory bin to PATH"
}

# need_node: requires Node.js 26 or newer, with npm.
need_node() {
  local version
  version=$(node --version 2>/dev/null | sed -n 's/^v\([0-9]*\).*/\1/p') || true
  { [ "${version:-0}" -ge 26 ] && command -v npm >/dev/null; } ||
    die "node must be version 26 or newer, with npm, got ${version:-none}: install it from nodejs.org, and add its directory bin to PATH"
}

# take_flush_option DEFAULT ARGUMENT...: exports the value of --flush-millis for the testkit's FlushDelay, and sets the
# array other_arguments. Exits with 2 if the value is invalid.
take_flush_option() {
  export HA_FLUSH_MILLIS=${HA_FLUSH_MILLIS:-$1}
  other_arguments=()
  while shift && [ $# -gt 0 ]; do
    case $1 in
      --flush-millis) shift && HA_FLUSH_MILLIS=${1:-} ;;
      --flush-millis=*) HA_FLUSH_MILLIS=${1#*=} ;;
      *) other_arguments+=("$1") ;;
    esac
  done
  [[ $HA_FLUSH_MILLIS =~ ^[0-9]{1,3}(\.[0-9]{1,3})?$ ]] || (die "--flush-millis must be 0 to 999.999, got '$HA_FLUSH_MILLIS'") || exit 2
}

# lock_build: takes the right to change the build, until descriptor 9 is closed.
lock_build() {
  mkdir -p "$home/target"
  exec 9>"$home/target/.lock"
  flock --nonblock 9 || die "another script is building or testing $home: wait for it, or use a second checkout"
}

# print_build_failure LOG: prints the lines that explain why Maven has failed, or else the end of the log.
print_build_failure() {
  # A compiler warning fails the build, but Maven's summary does not repeat it.
  grep --text -m 20 '^\[WARNING\] .*\.java:' "$1" || true
  grep --text -m 1 -A 40 'BUILD FAILURE' "$1" || tail -n 40 "$1"
} >&2

# maven_package LOG OPTION...: runs Maven up to the phase package without the tests, and prints a line for each module.
maven_package() {
  local log=$1 line
  shift
  mkdir -p "${log%/*}"
  # Maven leaves other versions of the jars and libraries in place, which Java would load. The stamps go with them.
  rm -rf "$home"/{*,*/*}/target/{*.jar,lib,.built,rpm-root,ha-arbiter-*/}
  (cd "$home" && mvn -B -ntp -Dstyle.color=never -DskipTests "$@" package) </dev/null 2>&1 | tee "$log" | while IFS= read -r line; do
    [[ ! $line =~ Building\ jar:\ .*/([a-z-]+)-[0-9][^/]*[0-9]\.jar$ ]] || echo "    built ${BASH_REMATCH[1]} ($SECONDS s)"
  done || {
    print_build_failure "$log"
    die "the build failed; its full output is in $log"
  }
}

# build [MODULE]: builds the product and a submodule of integration-tests (default: benchmarks), without test sources
# and static analysis, unless nothing has changed.
build() {
  local module=integration-tests/${1:-benchmarks}
  local stamp=$home/$module/target/.built
  # test.sh sets it: other suites are using the build.
  [ -z "${HA_PREBUILT:-}" ] || return 0
  if [ -e "$stamp" ] && [ -z "$(find "$home" -name target -prune -o \( -name 'pom.xml' -o -path "$home/*/src/*" \) -newer "$stamp" -print -quit)" ]; then
    return
  fi
  lock_build
  # A file that changes during the build must be newer than the stamp.
  touch "$home/target/.building"
  say "building (the first build downloads the libraries)"
  maven_package "$home/target/build.log" -Pquick -pl "ha-cli,$module" -am
  say "creating the class archives, which speed up each start"
  # Without the archive, masters only start more slowly. The error has already been printed.
  "$home/scripts/bin/archive-classes.sh" || true
  touch -r "$home/target/.building" "$stamp"
  # The benchmarks include the testkit.
  [ "$module" != integration-tests/benchmarks ] || touch -r "$stamp" "$home/integration-tests/testkit/target/.built"
  exec 9>&-
}

# install_and_build MODULE SERVER...: does both at once, because each leaves a CPU idle for much of its time.
install_and_build() {
  # It reads a password for sudo from the terminal, and Ctrl-C reaches it, unlike a background job.
  trap explain_setup_failure ERR
  { "$home/scripts/install-servers.sh" "${@:2}" >&3 | build "$1"; } 3>&1
  trap - ERR
}

# The trap for an installation beside a build, whose later lines would hide the error. With "||", set -e would not apply
# to either.
explain_setup_failure() { die "the installation or the build has failed: see the error above"; }

# maven_tests NAME OPTION|GOAL...: tests the existing build without changing it. The reports go to target/tests/NAME.
# The phase test-compile compiles nothing here, but lets the modules find each other.
maven_tests() {
  (cd "$home" && MAVEN_OPTS="-Xms128m ${MAVEN_OPTS:-}" mvn -B -ntp -Dstyle.color=never "-Dtest.run=$1" test-compile "${@:2}") </dev/null
}

# run_java MODULE MAIN-CLASS ARGUMENTS...: runs a program of a submodule of integration-tests. The JVM flags are
# $java_flags, or by default those of a small JVM, because it shares the CPUs with the servers that it measures.
run_java() {
  local module=$1 main=$2
  shift 2
  local target=$home/integration-tests/$module/target jars flags
  jars=("$target/$module"-*[0-9].jar)
  read -ra flags <<<"${java_flags:--Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1}"
  (cd "$home" && exec "${JAVA_HOME:+$JAVA_HOME/bin/}java" --illegal-native-access=allow --sun-misc-unsafe-memory-access=allow \
    "${flags[@]}" -cp "${jars[0]}:$target/lib/*" "$main" "$@")
}
