# Sourced by the launchers beside it: finds the program in an installed package (MODULE.jar, lib), in an image
# (classpath, libs) or in a built checkout.
# shellcheck shell=bash
home=$(cd "${BASH_SOURCE[0]%/*}/.." && pwd)
# In a checkout, bin is one level deeper.
home=${home%/scripts}

# find_program MODULE: sets jar, libraries, and archive, the CDS archive from archive-classes.sh.
find_program() {
  local module=$1
  jar=$home/$module.jar
  libraries=$home/lib
  archive=$home/$module.jsa
  if [ -d "$home/classpath" ]; then
    jar=$(ls "$home/classpath/$module"-*.jar)
    libraries=$home/libs
  elif [ ! -f "$jar" ]; then
    local built=("$home/$module/target/$module"-*.jar)
    jar=${built[0]}
    libraries=$home/$module/target/lib
    archive=$home/$module/target/$module.jsa
  fi
  if [ ! -f "$jar" ] || [ ! -d "$libraries" ]; then
    echo "$module is not built: run 'mvn -q -DskipTests package' in $home first" >&2
    exit 2
  fi
}

# require_java PROGRAM: exits if it is too old, of which Java would only name a class file version. It reads the file
# "release" of the installation, because starting another JVM would delay a fence.
require_java() {
  local path line
  path=$(readlink -f "$(command -v "$1")") && [ -r "${path%/bin/java}/release" ] || return 0
  while IFS= read -r line; do
    if [[ $line =~ ^JAVA_VERSION=\"(([0-9]+)[^\"]*) ]] && [ "${BASH_REMATCH[2]}" -lt 25 ]; then
      echo "${0##*/} needs Java 25 or newer, but $path is Java ${BASH_REMATCH[1]}. Install Java 25, and make it the default or set JAVA_HOME to it." >&2
      exit 2
    fi
  done <"${path%/bin/java}/release"
}

# launch MODULE MAIN-CLASS JVM-FLAGS... -- ARGUMENTS...
# HA_ARBITER_JAVA_OPTIONS adds flags; if a flag is repeated, Java uses the last.
# If $niceness is set and this user is allowed to, runs at that priority, so that database load cannot delay failover.
launch() {
  local module=$1 main=$2
  shift 2
  local flags=()
  while [ "$1" != -- ]; do
    flags+=("$1")
    shift
  done
  shift
  local jar libraries archive more java=${JAVA_HOME:+$JAVA_HOME/bin/}java
  find_program "$module"
  require_java "$java"
  # Otherwise Java warns at each start: JNA and RocksDB load native code, and jraft and Protobuf use sun.misc.Unsafe.
  # --enable-native-access would disable a part of the JDK's CDS archive.
  flags+=(--illegal-native-access=allow --sun-misc-unsafe-memory-access=allow)
  # JNA would unpack its native library into the user's home, where the database, which runs as the same user, could
  # replace it. An image has no such directory, and shares no home.
  if [ -d "$libraries/com/sun/jna" ]; then
    local cpu=${HOSTTYPE/x86_64/x86-64}
    cpu=${cpu/i?86/x86}
    flags+=("-Djna.boot.library.path=$libraries/com/sun/jna/linux-${cpu/powerpc/ppc}" -Djna.nounpack=true)
  fi
  # By default Java starts programs through its jspawnhelper, which fails after an update of Java (JDK-8352489).
  flags+=(-Djdk.lang.Process.launchMechanism=FORK)
  read -ra more <<<"${HA_ARBITER_JAVA_OPTIONS:-}"
  flags+=(${more[@]+"${more[@]}"})
  # The JVM would reject an archive from another build, with a warning.
  if [ -n "${HA_ARBITER_ARCHIVE_TO:-}" ]; then
    flags+=("-XX:ArchiveClassesAtExit=$HA_ARBITER_ARCHIVE_TO" -Xlog:cds=error -Xlog:cds+dynamic=error)
  elif [ "$archive" = /usr/lib/ha-arbiter/master/ha-master.jsa ] && [ "$EUID" != "$(id -u ha-arbiter 2>/dev/null)" ]; then
    : # The package's service user has created the archive, so no other user may run its code.
  elif [ "$archive" -nt "$jar" ]; then
    # After an update of Java, the JVM runs without the archive, and would say so on the standard output.
    flags+=("-XX:SharedArchiveFile=$archive" '-Xlog:cds*=off' '-Xlog:aot*=off')
  fi
  local priority=()
  if [ -n "${niceness:-}" ] && [ "$(nice -n "$niceness" nice 2>/dev/null)" = "$niceness" ]; then
    priority=(nice -n "$niceness")
  fi
  exec ${priority[@]+"${priority[@]}"} "$java" "${flags[@]}" -cp "$jar:$libraries/*" "$main" "$@"
}
