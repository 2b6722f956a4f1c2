# Sourced by demo.sh, test.sh and bench.sh: their common prerequisites.
# shellcheck shell=bash
home=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

say() { echo "==> $*"; }
die() {
  echo "$(basename "$0"): $*" >&2
  exit 1
}

# need_build_tools: requires Java 17 and Maven 3.8 or newer, and installs them if they are missing.
need_build_tools() {
  local missing=()
  command -v javac >/dev/null || missing+=(openjdk-17-jdk-headless)
  command -v mvn >/dev/null || missing+=(maven)
  if [ "${#missing[@]}" -gt 0 ]; then
    say "installing ${missing[*]}"
    local root=()
    if [ "$(id -u)" -ne 0 ]; then
      command -v sudo >/dev/null || die "${missing[*]} must be installed, which needs root or sudo: run 'apt-get install ${missing[*]}' as root, then run this script again"
      root=(sudo)
    fi
    "${root[@]}" apt-get update -q >/dev/null &&
      "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -yq --no-install-recommends "${missing[@]}" >/dev/null ||
      die "cannot install ${missing[*]}: install JDK 17 and Maven 3.8 manually, then run this script again"
  fi
  local version
  version=$(javac -version 2>&1 | sed -n 's/^javac \([0-9]*\).*/\1/p')
  [ "${version:-0}" -ge 17 ] || die "javac must be version 17 or newer, got ${version:-unknown}: install JDK 17, and point JAVA_HOME and PATH to it"
}

# forget_libraries: Maven copies each build's libraries but leaves other versions in place, which Java would also load.
forget_libraries() { rm -rf "$home"/{*,*/*}/target/lib; }

# build: builds all modules without running tests, unless nothing has changed.
build() {
  local stamp=$home/target/.built
  if [ -e "$stamp" ] && [ -z "$(find "$home" -name target -prune -o \( -name '*.java' -o -name 'pom.xml' -o -name '*.proto' -o -path '*/src/*/resources/*' \) -newer "$stamp" -print -quit)" ]; then
    return
  fi
  say "building (the first build downloads the libraries)"
  local log
  log=$(mktemp)
  forget_libraries
  (cd "$home" && mvn -B -q -DskipTests -Dspotless.check.skip package) >"$log" 2>&1 || {
    tail -n 40 "$log" >&2
    die "the build failed; its full output is in $log"
  }
  rm -f "$log"
  # Without the archive, masters only start more slowly. The error has already been printed.
  "$home/scripts/archive-classes.sh" || true
  mkdir -p "$home/target"
  touch "$stamp"
}

# run_java MODULE MAIN-CLASS ARGUMENTS...: runs a program of a submodule of integration-tests. The JVM flags are $java_flags, or by default
# those of a small JVM, because it shares the CPUs with the servers that it measures.
run_java() {
  local module=$1 main=$2
  shift 2
  local target=$home/integration-tests/$module/target jar
  jar=$(ls "$target/$module"-*.jar | head -n 1)
  (cd "$home" && exec "${JAVA_HOME:+$JAVA_HOME/bin/}java" ${java_flags:--Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1} -cp "$jar:$target/lib/*" "$main" "$@")
}
