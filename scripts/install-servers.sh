#!/usr/bin/env bash
# Installs the servers for the demo, the benchmarks and the integration tests: MySQL, MariaDB, Redis, Elasticsearch,
# RocketMQ, BIND, Knot DNS, PowerDNS, HAProxy, nginx, Prometheus, Alertmanager, non-Java clients and a few tools for the
# testkit. Idempotent: installed servers need no network.
#
#   scripts/install-servers.sh [NAME]...
#
# Existing servers are used: a server named by HA_MYSQLD, HA_MARIADBD, HA_REDIS_SERVER, HA_NAMED, HA_KNOTD,
# HA_PDNS_SERVER or HA_HAPROXY, or found on PATH, when it is new enough (MySQL 8.0.27, MariaDB 10.11, Redis 7.0, Knot
# 3.0, PowerDNS 4.3, HAProxy 2.4), and the Elasticsearch 8.0 or newer in the directory HA_ELASTICSEARCH.
#
# These go into directories of their own below ${HA_SERVERS_DIR:-$HOME/.cache/ha-arbiter}, and do not touch the system.
# Nothing is downloaded twice. To uninstall them, remove that directory.
# - mysql and redis-newest (with Valkey) from Debian's unstable suite, and mariadb-11.8 (mariadb-newest) from Debian 13,
#   through HA_DEBIAN_MIRROR, or else the Debian mirror of this machine's apt, or else the default one of mmdebstrap.
# - elasticsearch, opensearch and rocketmq from Maven Central, through the machine's Maven. The first two are their
#   makers' test builds, without Elastic's licensed features and OpenSearch's plugins.
# - middleware is ZooKeeper, Kafka, gRPC and Dubbo, also from Maven Central.
# - ioredis (clients) from the npm registry, using the installed Node.js 26.
# - mysql-8 is MySQL 8.0 and 8.4 (or HA_MYSQLD_80 and HA_MYSQLD_84), from conda-forge. It needs micromamba; without it,
#   the tests of these versions are listed as skipped. The same holds for java-11 (or HA_JAVA_11), which runs ha-client.
#
# These are ordinary Debian packages. Their services are not started, but Debian enables them for the next boot. The
# tests do not use them, so you may disable them with systemctl.
# - MariaDB, PostgreSQL, Redis, BIND, Knot, PowerDNS, HAProxy, nginx, keepalived, Prometheus, systemd-nspawn, redis-py,
#   PyMySQL and aiosmtpd.
# - dba-tools is the Percona Toolkit, mariadb-dump and mariadb-backup.
# - containers is the Docker engine unless one is installed, and Docker Compose. The root file systems that stand in for
#   public images go into .../images.
# - debian-hosts is a Debian 13 in .../hosts, which boots under systemd-nspawn.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"

servers_dir=${HA_SERVERS_DIR:-$HOME/.cache/ha-arbiter}
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
path_with_sbin=$PATH:/usr/local/sbin:/usr/sbin:/sbin

# With its own prefix, because these lines appear between those of the calling script.
say() { printf 'install-servers: %s\n' "$*"; }

as_root() {
  if [ "$(id -u)" -eq 0 ]; then
    "$@"
  elif command -v sudo >/dev/null; then
    sudo "$@"
  else
    die "'$1' requires root. Run this script as root, or install sudo."
  fi
}

on_path() { PATH=$path_with_sbin command -v "$1"; }

# at_least 10.11.19 10.11: is the first version the same as, or newer than, the second?
at_least() { [ "$(printf '%s\n%s\n' "$2" "$1" | sort -V | head -n 1)" = "$2" ]; }

# The version that a server binary reports, such as "10.11.19" or "9.7.4"; empty if it does not run.
version_of() { "$1" --version 2>/dev/null | sed -nE 's/.*[Vv]er ([0-9]+(\.[0-9]+)+).*/\1/p' | head -n 1; }

is_mariadb() { "$1" --version 2>/dev/null | grep -i mariadb >/dev/null; }

mysql_good() { [ -x "$1" ] && ! is_mariadb "$1" && at_least "$(version_of "$1")" 8.0.27; }
mysql_80_good() { mysql_good "$1" && [[ $(version_of "$1") == 8.0.* ]]; }
mysql_84_good() { mysql_good "$1" && [[ $(version_of "$1") == 8.4.* ]]; }
mariadb_good() { [ -x "$1" ] && is_mariadb "$1" && at_least "$(version_of "$1")" 10.11; }
new_mariadb_good() { mariadb_good "$1" && at_least "$(version_of "$1")" 11.8; }
# Redis prints "Redis server v=7.0.15 sha=...", Valkey "Valkey server v=8.0.1 ...".
redis_good() {
  [ -x "$1" ] && at_least "$("$1" --version 2>/dev/null | sed -nE 's/^(Redis|Valkey) server v=([0-9]+(\.[0-9]+)+).*/\2/p')" 7.0
}
new_redis_good() { redis_good "$1" && at_least "$("$1" --version 2>/dev/null | sed -nE 's/^Redis server v=([0-9]+(\.[0-9]+)+).*/\1/p')" 8.0; }
valkey_good() { redis_good "$1" && "$1" --version 2>/dev/null | grep '^Valkey' >/dev/null; }
named_good() { [ -x "$1" ] && "$1" -v 2>/dev/null | grep '^BIND 9' >/dev/null; }
knotd_good() { [ -x "$1" ] && at_least "$("$1" --version 2>/dev/null | sed -nE 's/.*Knot DNS\), version ([0-9]+(\.[0-9]+)+).*/\1/p')" 3.0; }
# The version is printed on standard error, among other lines.
pdns_good() { [ -x "$1" ] && at_least "$("$1" --version 2>&1 | sed -nE 's/.*PowerDNS Authoritative Server ([0-9]+(\.[0-9]+)+).*/\1/p')" 4.3; }

haproxy_good() { [ -x "$1" ] && at_least "$("$1" -v 2>/dev/null | sed -nE 's/^HAProxy version ([0-9]+(\.[0-9]+)+).*/\1/p')" 2.4; }

# search_good DIRECTORY PROGRAM VERSION: reads the version from the name of the jar, without starting the server.
search_good() {
  local jar
  jar=$(compgen -G "$1/lib/$2-[0-9]*.jar" | head -n 1) || true
  jar=${jar##*/"$2"-}
  [ -x "$1/bin/$2" ] && at_least "${jar%.jar}" "$3"
}
elasticsearch_good() { search_good "$1" elasticsearch 8.0; }
opensearch_good() { search_good "$1" opensearch 3.0; }
java_11_good() { "$1/bin/java" -version 2>&1 | grep 'version "11[."]' >/dev/null; }

# present CHECK VARIABLE NAME CANDIDATE...: prints the server's location if a candidate passes the check.
present() {
  local check=$1 variable=$2 name=$3 given=${!2:-} candidate
  shift 3
  if [ -n "$given" ]; then
    "$check" "$given" || die "$variable is $given, which is not a usable $name (must be ${kind:-an executable}$(needed "$name")). Correct it or unset it."
    say "$name: $given (from $variable)"
    return 0
  fi
  for candidate in "$@"; do
    if [ -n "$candidate" ] && "$check" "$candidate"; then
      say "$name: $candidate"
      return 0
    fi
  done
  return 1
}

needed() {
  case $1 in
    MySQL) printf ', MySQL 8.0.27 or newer' ;;
    'MySQL 8.'*) printf ' of that series, 8.0.27 or newer' ;;
    MariaDB) printf ', MariaDB 10.11 or newer' ;;
    'newest MariaDB') printf ', MariaDB 11.8 or newer' ;;
    Redis) printf ', Redis 7.0 or newer, or Valkey' ;;
    'newest Redis') printf ', Redis 8.0 or newer' ;;
    Valkey) printf ', Valkey' ;;
    Elasticsearch) printf ', Elasticsearch 8.0 or newer' ;;
    OpenSearch) printf ', OpenSearch 3.0 or newer' ;;
    'Java '*) printf ', of %s' "$1" ;;
    Knot) printf ', Knot DNS 3.0 or newer' ;;
    PowerDNS) printf ', the authoritative server of PowerDNS 4.3 or newer' ;;
    HAProxy) printf ', HAProxy 2.4 or newer' ;;
    *) printf ', BIND 9' ;;
  esac
}

# Debian packages start their service as they are installed, unless policy-rc.d forbids it.
policy=/usr/sbin/policy-rc.d
policy_is_ours=no
forbid_services() {
  if [ ! -e "$policy" ]; then
    printf '#!/bin/sh\nexit 101\n' | as_root tee "$policy" >/dev/null
    as_root chmod 755 "$policy"
    policy_is_ours=yes
  elif [ "$(as_root "$policy" mariadb start >/dev/null 2>&1; echo $?)" -ne 101 ]; then
    as_root mv "$policy" "$policy.before-ha-arbiter"
    printf '#!/bin/sh\nexit 101\n' | as_root tee "$policy" >/dev/null
    as_root chmod 755 "$policy"
    policy_is_ours=replaced
  fi
}
restore_services() {
  case $policy_is_ours in
    yes) as_root rm -f "$policy" ;;
    replaced) as_root mv "$policy.before-ha-arbiter" "$policy" ;;
  esac
  policy_is_ours=no
}

lists_are_fresh=no
apt_install() {
  command -v apt-get >/dev/null ||
    die "this machine has no apt-get, so $* cannot be installed. Install them manually, then run this script again."
  if [ "$lists_are_fresh" = no ]; then
    as_root apt-get update -qq || die "apt-get update failed. Check the machine's network and /etc/apt, then run this script again."
    lists_are_fresh=yes
  fi
  local apt=(apt-get)
  if [ "$(id -u)" -eq 0 ] || sudo --list env >/dev/null; then
    forbid_services
    apt=(env DEBIAN_FRONTEND=noninteractive apt-get)
  else
    say "sudo allows only apt-get, so Debian may start the services of $*. Nothing here uses them."
  fi
  as_root "${apt[@]}" install -y -qq --no-install-recommends "$@" </dev/null >/dev/null ||
    die "apt-get install $* failed. Run 'apt-get install $*' to see why, then run this script again."
  restore_services
}

# The mirror that apt uses on this machine for Debian itself, in either of the two formats of its sources.
configured_mirror() {
  local found
  found=$(cat /etc/apt/sources.list.d/debian.sources /etc/apt/sources.list.d/*.sources 2>/dev/null |
    sed -n 's/^URIs: *\([^ ]*\).*/\1/p' | grep '/debian/*$' | head -n 1) || true
  if [ -z "$found" ]; then
    found=$(cat /etc/apt/sources.list /etc/apt/sources.list.d/*.list 2>/dev/null |
      sed -nE 's/^deb +(\[[^]]*\] +)?([^ ]+).*/\2/p' | grep '/debian/*$' | head -n 1) || true
  fi
  printf '%s' "$found"
}

# Sets $mirror. On another distribution it is empty, and mmdebstrap uses its default.
need_mmdebstrap() {
  mirror=${HA_DEBIAN_MIRROR:-$(configured_mirror)}
  command -v mmdebstrap >/dev/null || apt_install mmdebstrap
  [ -e "$keyring" ] || apt_install debian-archive-keyring
}

# unpack_from_debian NAME DIRECTORY SUITE PACKAGE,...: unpacks packages of a Debian suite into
# $servers_dir/DIRECTORY.building, without installing anything; sets $building to that directory, and $loader to the
# dynamic loader in it.
unpack_from_debian() {
  local name=$1 mirror
  need_mmdebstrap
  say "$name: unpacking it into $servers_dir/$2 (about 10 s)"
  mkdir -p "$servers_dir"
  building=$servers_dir/$2.building
  rm -rf "$building"
  # Check-Valid-Until: the release file of unstable is valid for a week only, a mirror's copy may be older. The mode
  # chrootless needs no privileges. Its check protects root from the packages' scripts, and the variant extract runs
  # none.
  mmdebstrap --quiet --mode=chrootless --skip=check/chrootless --variant=extract --aptopt='Acquire::Check-Valid-Until "false"' \
    --include="$4" "$3" "$building" ${mirror:+"deb [signed-by=$keyring] $mirror $3 main"} ||
    die "mmdebstrap could not download $name. Check the network and HA_DEBIAN_MIRROR, or set $(variable_of "$name") to an installed one$(needed "$name")."
  loader=$(cd "$building" && find usr/lib usr/lib64 -maxdepth 1 -name 'ld-linux-*.so.*' 2>/dev/null | head -n 1)
  [ -n "$loader" ] || die "no dynamic loader in $building: the unpacked $name cannot run. Set $(variable_of "$name") to an installed one."
  mkdir -p "$building/bin"
}

variable_of() {
  case $1 in
    MySQL) printf HA_MYSQLD ;;
    'newest MariaDB') printf HA_NEW_MARIADBD ;;
    Valkey) printf HA_VALKEY_SERVER ;;
    *) printf HA_NEW_REDIS_SERVER ;;
  esac
}

install_mysql() {
  local prefix=$servers_dir/mysql loader building cached=
  # A directory from an older version of this script lacks that wrapper, and is unpacked again.
  [ ! -x "$prefix/bin/mysqldump" ] || cached=$prefix/bin/mysqld
  present mysql_good HA_MYSQLD MySQL "$cached" "$(on_path mysqld || true)" && return
  unpack_from_debian MySQL mysql sid mysql-server-core,mysql-client-core
  # The prefix has its own C library, so each program is started through the prefix's own loader. exec keeps the pid.
  # shellcheck disable=SC2016 # the wrapper expands the variables
  write_wrapper "$building/bin/mysqld" "$loader" usr/sbin/mysqld \
    '--lc-messages-dir="$prefix/usr/share/mysql" --character-sets-dir="$prefix/usr/share/mysql/charsets" --plugin-dir="$prefix/usr/lib/mysql/plugin"'
  write_wrapper "$building/bin/mysql" "$loader" usr/bin/mysql ''
  write_wrapper "$building/bin/mysqlbinlog" "$loader" usr/bin/mysqlbinlog ''
  write_wrapper "$building/bin/mysqldump" "$loader" usr/bin/mysqldump ''
  rm -rf "$prefix"
  mv "$building" "$prefix"
  present mysql_good HA_MYSQLD MySQL "$prefix/bin/mysqld" ||
    die "$prefix/bin/mysqld does not report that it is MySQL 8.0.27 or newer. Run it with --version to see why."
}

# conda_install PREFIX PACKAGE...: a conda environment contains its own path, so it cannot be built elsewhere and then
# moved.
conda_install() {
  rm -rf "$1"
  micromamba create --quiet --yes --prefix "$1" --override-channels --channel conda-forge "${@:2}" >/dev/null || {
    rm -rf "$1"
    return 1
  }
}

install_consul() {
  if [ -x "$servers_dir/consul/bin/consul" ] || on_path consul >/dev/null; then
    return
  elif command -v micromamba >/dev/null; then
    say "Consul: installing it from conda-forge into $servers_dir/consul"
    conda_install "$servers_dir/consul" consul || die "micromamba could not install Consul. Check the network, or put consul on the PATH."
  else
    say "Consul: not installed, so its test will be skipped. Install micromamba and run this script again, or put consul on the PATH."
  fi
}

# Debian has neither series.
install_mysql_8() {
  local version series variable check prefix
  for version in 8.0.33 8.4.2; do
    series=${version%.*}
    variable=HA_MYSQLD_${series/./} check=mysql_${series/./}_good prefix=$servers_dir/mysql-$series
    present "$check" "$variable" "MySQL $series" "$prefix/bin/mysqld" && continue
    if ! command -v micromamba >/dev/null; then
      say "MySQL $series: not installed, so its tests will be skipped. Install micromamba and run this script again, or set $variable to its mysqld."
      continue
    fi
    say "MySQL $series: installing $version from conda-forge into $prefix"
    conda_install "$prefix" "mysql-server=$version" "mysql-client=$version" ||
      die "micromamba could not install MySQL $version. Check the network, or set $variable to an installed mysqld."
    present "$check" "$variable" "MySQL $series" "$prefix/bin/mysqld" ||
      die "$prefix/bin/mysqld does not report that it is MySQL $series. Run it with --version to see why."
  done
}

# Not from the unstable suite, which will move to a series that the agent rejects.
install_mariadb_newest() {
  local prefix=$servers_dir/mariadb-11.8 loader building program
  present new_mariadb_good HA_NEW_MARIADBD 'newest MariaDB' "$prefix/bin/mariadbd" && return
  unpack_from_debian 'newest MariaDB' mariadb-11.8 trixie mariadb-server,mariadb-client,mariadb-backup
  # shellcheck disable=SC2016 # the wrapper expands the variables
  write_wrapper "$building/bin/mariadbd" "$loader" usr/sbin/mariadbd \
    '--lc-messages-dir="$prefix/usr/share/mariadb" --plugin-dir="$prefix/usr/lib/mysql/plugin"'
  for program in mariadb mariadb-backup mariadb-binlog mbstream my_print_defaults resolveip; do
    write_wrapper "$building/bin/$program" "$loader" "usr/bin/$program" ''
  done
  # This shell script finds the wrappers and its SQL files below --basedir.
  ln -s usr/share "$building/share"
  ln -s bin "$building/sbin"
  # shellcheck disable=SC2016 # the wrapper expands the variables
  printf '#!/bin/sh\nprefix=$(dirname "$(dirname "$0")")\nexec sh "$prefix/usr/bin/mariadb-install-db" "$@" --basedir="$prefix"\n' >"$building/bin/mariadb-install-db"
  chmod 755 "$building/bin/mariadb-install-db"
  rm -rf "$prefix"
  mv "$building" "$prefix"
  present new_mariadb_good HA_NEW_MARIADBD 'newest MariaDB' "$prefix/bin/mariadbd" ||
    die "$prefix/bin/mariadbd does not report that it is MariaDB 11.8 or newer. Run it with --version to see why."
}

# Distributions ship a redis-server that is years old, so the engine is also tested on the newest Redis and on Valkey.
install_redis_newest() {
  local prefix=$servers_dir/redis-newest loader building
  if present new_redis_good HA_NEW_REDIS_SERVER 'newest Redis' "$prefix/bin/redis-server" &&
    present valkey_good HA_VALKEY_SERVER Valkey "$prefix/bin/valkey-server" "$(on_path valkey-server || true)"; then
    return
  fi
  unpack_from_debian 'newest Redis' redis-newest sid redis-server,valkey-server,systemd-standalone-tmpfiles,systemd-standalone-sysusers
  write_wrapper "$building/bin/redis-server" "$loader" usr/bin/redis-server ''
  write_wrapper "$building/bin/valkey-server" "$loader" usr/bin/valkey-server ''
  rm -rf "$prefix"
  mv "$building" "$prefix"
  present new_redis_good HA_NEW_REDIS_SERVER 'newest Redis' "$prefix/bin/redis-server" ||
    die "$prefix/bin/redis-server does not report that it is Redis 8.0 or newer. Run it with --version to see why."
  present valkey_good HA_VALKEY_SERVER Valkey "$prefix/bin/valkey-server" ||
    die "$prefix/bin/valkey-server does not report that it is Valkey. Run it with --version to see why."
}

write_wrapper() {
  cat >"$1" <<WRAPPER
#!/bin/sh
prefix=\$(dirname "\$(dirname "\$(readlink -f "\$0")")")
exec "\$prefix/$2" --library-path "\$(echo "\$prefix"/usr/lib/*-linux-gnu)" "\$prefix/$3" "\$@" $4
WRAPPER
  chmod 755 "$1"
}

# unpack_test_build NAME VERSION: installs Elasticsearch or OpenSearch.
unpack_test_build() {
  local name=$1 version=$2 program=${1,,} variable=HA_${1^^}
  local prefix=$servers_dir/$program building=$servers_dir/$program.building kind="a directory with bin/$program"
  present "${program}_good" "$variable" "$name" "$prefix" && return
  command -v mvn >/dev/null ||
    die "no 'mvn' on the PATH, so $name cannot be downloaded. Install Maven, or set $variable to an installation directory$(needed "$name")."
  say "$name: unpacking it into $prefix"
  rm -rf "$building"
  mkdir -p "$building"
  # Run outside this project, so that its Maven settings do not affect the download.
  (cd "$building" && mvn -B -q -ntp -Dstyle.color=never org.apache.maven.plugins:maven-dependency-plugin:3.11.0:unpack -DoutputDirectory="$building" \
    -Dartifact="org.$program.distribution.integ-test-zip:$program:$version:zip") ||
    die "Maven could not download $name $version. Check the network and the repositories in ~/.m2/settings.xml, or set $variable to an installation directory$(needed "$name")."
  # Neither runs as root, so other users need read access.
  chmod -R a+rX "$building"
  rm -rf "$prefix"
  mv "$building/$program-$version" "$prefix"
  rm -rf "$building"
  present "${program}_good" "$variable" "$name" "$prefix" || die "$prefix is not $name $version. Remove it and run this script again."
}

install_elasticsearch() { unpack_test_build Elasticsearch 8.19.21; }

install_opensearch() { unpack_test_build OpenSearch 3.8.0; }

# Debian has dropped it.
install_java_11() {
  local prefix=$servers_dir/java-11 kind='a directory with bin/java'
  present java_11_good HA_JAVA_11 'Java 11' "$prefix" && return
  if ! command -v micromamba >/dev/null; then
    say "Java 11: not installed, so its test will be skipped. Install micromamba and run this script again, or set HA_JAVA_11 to its JAVA_HOME."
    return
  fi
  say "Java 11: installing it from conda-forge into $prefix"
  conda_install "$prefix" openjdk=11 || die "micromamba could not install Java 11. Check the network, or set HA_JAVA_11 to its JAVA_HOME."
  present java_11_good HA_JAVA_11 'Java 11' "$prefix" ||
    die "$prefix/bin/java does not work. Remove that directory, and set HA_JAVA_11 to an installed Java 11."
}

# maven_jars NAME GROUP:ARTIFACT:VERSION...: downloads these jars and their dependencies into $servers_dir/name/lib.
maven_jars() {
  local name=$1 prefix=$servers_dir/${1,,} building=$servers_dir/${1,,}.building coordinates group artifact version dependencies='' complete=yes
  for coordinates in "${@:2}"; do
    IFS=: read -r group artifact version <<<"$coordinates"
    dependencies+="<dependency><groupId>$group</groupId><artifactId>$artifact</artifactId><version>$version</version></dependency>"
    [ -e "$prefix/lib/$artifact-$version.jar" ] || complete=no
  done
  if [ "$complete" = no ]; then
    command -v mvn >/dev/null || die "no 'mvn' on the PATH, so $name cannot be downloaded. Install Maven."
    say "$name: downloading its jars into $prefix"
    rm -rf "$building" "$prefix"
    mkdir -p "$building"
    {
      echo '<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>'
      echo "<groupId>local</groupId><artifactId>servers</artifactId><version>1</version><dependencies>$dependencies</dependencies></project>"
    } >"$building/pom.xml"
    (cd "$building" && mvn -B -q -ntp -Dstyle.color=never org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies \
      -DincludeScope=runtime -DoutputDirectory="$building/lib") ||
      die "Maven could not download $name. Check the network and the repositories in ~/.m2/settings.xml."
    mv "$building" "$prefix"
  fi
  say "$name: $prefix"
}

install_rocketmq() { maven_jars RocketMQ org.apache.rocketmq:rocketmq-{namesrv,controller,broker,tools}:5.5.1; }

# The other servers that endpoint checks are tested against.
install_middleware() {
  local log=org.slf4j:slf4j-simple:2.0.17 log_api=org.slf4j:slf4j-api:2.0.17
  maven_jars ZooKeeper org.apache.zookeeper:zookeeper:3.9.6 io.dropwizard.metrics:metrics-core:4.2.40 org.xerial.snappy:snappy-java:1.1.10.7
  maven_jars Kafka org.apache.kafka:kafka_2.13:4.4.0 "$log" "$log_api"
  maven_jars gRPC io.grpc:grpc-{services,netty-shaded}:1.85.1
  # Dubbo 3.3.7 does not start without the MCP SDK, which it does not declare.
  maven_jars Dubbo org.apache.dubbo:dubbo:3.3.4 "$log" "$log_api"
}

install_mariadb() {
  if ! present mariadb_good HA_MARIADBD MariaDB "$(on_path mariadbd || true)"; then
    say "MariaDB: installing the Debian packages"
    apt_install mariadb-server mariadb-backup
    present mariadb_good HA_MARIADBD MariaDB "$(on_path mariadbd || true)" ||
      die "the package mariadb-server of this distribution is not MariaDB 10.11 or newer. Set HA_MARIADBD to a newer mariadbd."
  fi
  # A server given by HA_MARIADBD has its programs beside it.
  [ -n "${HA_MARIADBD:-}" ] || on_path mariadb-backup >/dev/null || apt_install mariadb-backup
}

# The legacy database of the member service's migration.
install_postgresql() {
  compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || on_path initdb >/dev/null && return
  say "PostgreSQL: installing the Debian package"
  apt_install postgresql
}

install_redis() {
  present redis_good HA_REDIS_SERVER Redis "$(on_path redis-server || true)" "$(on_path valkey-server || true)" && return
  say "Redis: installing the Debian package"
  apt_install redis-server
  present redis_good HA_REDIS_SERVER Redis "$(on_path redis-server || true)" ||
    die "the package redis-server of this distribution is not Redis 7.0 or newer. Set HA_REDIS_SERVER to a newer redis-server."
}

install_bind() {
  if ! present named_good HA_NAMED BIND "$(on_path named || true)"; then
    say "BIND: installing the Debian packages"
    apt_install bind9 bind9-dnsutils
    present named_good HA_NAMED BIND "$(on_path named || true)" ||
      die "no named on the PATH after installing bind9. Set HA_NAMED to one."
  fi
  on_path nsupdate >/dev/null || apt_install bind9-dnsutils
}

install_knot() {
  present knotd_good HA_KNOTD Knot "$(on_path knotd || true)" && return
  say "Knot: installing the Debian package"
  apt_install knot
  present knotd_good HA_KNOTD Knot "$(on_path knotd || true)" ||
    die "the package knot of this distribution is not Knot DNS 3.0 or newer. Set HA_KNOTD to a newer knotd."
}

install_powerdns() {
  local missing=()
  if ! present pdns_good HA_PDNS_SERVER PowerDNS "$(on_path pdns_server || true)"; then
    say "PowerDNS: installing the Debian packages"
    apt_install pdns-server pdns-backend-sqlite3
    present pdns_good HA_PDNS_SERVER PowerDNS "$(on_path pdns_server || true)" ||
      die "the package pdns-server of this distribution is not PowerDNS 4.3 or newer. Set HA_PDNS_SERVER to a newer pdns_server."
  fi
  # The tests create its database with these.
  [ -r /usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql ] || missing+=(pdns-backend-sqlite3)
  on_path sqlite3 >/dev/null || missing+=(sqlite3)
  [ ${#missing[@]} -eq 0 ] || apt_install "${missing[@]}"
}

install_haproxy() {
  present haproxy_good HA_HAPROXY HAProxy "$(on_path haproxy || true)" && return
  say "HAProxy: installing the Debian package"
  apt_install haproxy
  present haproxy_good HA_HAPROXY HAProxy "$(on_path haproxy || true)" ||
    die "the package haproxy of this distribution is not HAProxy 2.4 or newer. Set HA_HAPROXY to a newer haproxy."
}

install_nginx() {
  on_path nginx >/dev/null && return
  say "nginx: installing the Debian package"
  apt_install nginx
  on_path nginx >/dev/null || die "no nginx on the PATH after installing the package nginx."
}

install_keepalived() {
  on_path keepalived >/dev/null || apt_install keepalived
}

# The model checker, which generates C.
install_rumur() {
  on_path rumur >/dev/null || apt_install rumur
  install_cc
}

# For the models, and for the library that delays flushes.
install_cc() {
  { on_path cc >/dev/null && [ -e /usr/include/stdio.h ]; } || apt_install gcc libc6-dev
}

install_sysbench() {
  on_path sysbench >/dev/null || apt_install sysbench
}

# Four programs in two packages: Prometheus, promtool, Alertmanager and amtool.
install_prometheus() {
  local program missing=()
  on_path prometheus >/dev/null && on_path promtool >/dev/null || missing+=(prometheus)
  on_path prometheus-alertmanager >/dev/null && on_path amtool >/dev/null || missing+=(prometheus-alertmanager)
  if [ ${#missing[@]} -gt 0 ]; then
    say "Prometheus: installing the Debian packages ${missing[*]}"
    apt_install "${missing[@]}"
  fi
  for program in prometheus promtool prometheus-alertmanager amtool; do
    on_path "$program" >/dev/null || die "no $program on the PATH after installing prometheus and prometheus-alertmanager."
  done
}

# Boots this machine's Debian in a container, for the tests of units and packages.
install_systemd() {
  on_path systemd-nspawn >/dev/null || apt_install systemd-container
  # The containers share this machine's files, and run Sentinel under Debian's unit.
  on_path redis-sentinel >/dev/null || apt_install redis-sentinel
  # ReleasePackagesIT installs the RPMs in a container.
  on_path rpm >/dev/null || apt_install rpm
  # SignedReleaseIT creates keys, and serves an APT repository with Python.
  { on_path gpg >/dev/null && on_path gpg-agent >/dev/null; } || apt_install gnupg
  [ -x /usr/bin/python3 ] || apt_install python3
  # PlannedStopContract reinstalls the servers' packages.
  on_path dpkg-repack >/dev/null || apt_install dpkg-repack
}

# For the role in conf/ansible. Its module apt needs python3-apt on the hosts, which share this machine's files.
install_ansible() {
  on_path ansible-playbook >/dev/null || apt_install ansible-core
  /usr/bin/python3 -c 'import apt' 2>/dev/null || apt_install python3-apt
}

install_clients() {
  local source=$home/integration-tests/system-tests/src/test/clients target=$servers_dir/clients
  /usr/bin/python3 -c 'import redis.sentinel' 2>/dev/null || apt_install python3-redis
  /usr/bin/python3 -c 'import pymysql' 2>/dev/null || apt_install python3-pymysql
  /usr/bin/python3 -c 'import aiosmtpd' 2>/dev/null || apt_install python3-aiosmtpd
  need_node
  if cmp -s "$source/package-lock.json" "$target/installed.json"; then
    say "clients: $target"
    return
  fi
  say "clients: installing ioredis and mysql2 into $target"
  rm -rf "$target"
  mkdir -p "$target"
  cp "$source/package.json" "$source/package-lock.json" "$target/"
  (cd "$target" && npm ci --silent --ignore-scripts --no-audit --no-fund >/dev/null) ||
    die "npm ci failed in $target. Run it there to see why (it needs the npm registry), then run this script again."
  cp "$source/package-lock.json" "$target/installed.json"
}

# root_file_system NAME SUITE PACKAGE,...: creates $servers_dir/images/NAME.tar. As in the official images, the servers'
# directories belong to user 999, and the images of plain Debian have none of them.
root_file_system() {
  local archive=$servers_dir/images/$1.tar mirror
  # shellcheck disable=SC2016 # mmdebstrap's hook expands the argument
  local directories='cd "$1" && rm -rf var/lib/mysql && install -d -o 999 -g 999 var/lib/mysql data && install -d -o 65534 prometheus'
  [[ $1 != debian* ]] || directories=true
  [ ! -e "$archive" ] || return 0
  need_mmdebstrap
  say "containers: creating $archive (up to a minute)"
  mkdir -p "$servers_dir/images"
  as_root mmdebstrap --quiet --variant=apt --format=tar --aptopt='Acquire::Check-Valid-Until "false"' --include="$3" \
    --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='force-unsafe-io' \
    --customize-hook="$directories" \
    "$2" "$archive.building" ${mirror:+"deb [signed-by=$keyring] $mirror $2 main"} ||
    die "mmdebstrap could not create $archive from the machine's Debian mirror. Check the network, then run this script again."
  as_root mv "$archive.building" "$archive"
}

# The disk of the hosts that run Debian's own packages of MySQL and MariaDB. They reach no mirror, so apt's cache has
# whatever they install later. MySQL and the update of Java are from the unstable suite. Only root can boot them.
install_debian_hosts() {
  local root=$servers_dir/hosts/debian-13 mirror
  [ "$(id -u)" -eq 0 ] && [ ! -d "$root" ] || return 0
  install_systemd
  need_mmdebstrap
  say "debian-hosts: creating $root (up to two minutes)"
  rm -rf "$root.building"
  mkdir -p "${root%/*}"
  # shellcheck disable=SC2016 # mmdebstrap's hook expands the argument
  local download='chroot "$1" apt-get -qq --download-only install'
  # shellcheck disable=SC2016 # likewise
  local add_sid='sed -n "s/ trixie main/ sid main/p" "$1/etc/apt/sources.list" >"$1/etc/apt/sources.list.d/sid.list"'
  mmdebstrap --quiet --variant=apt --skip=cleanup/apt --dpkgopt=force-unsafe-io --aptopt='Acquire::Check-Valid-Until "false"' \
    --aptopt='APT::Default-Release "trixie"' --aptopt='APT::Install-Recommends "false"' \
    --aptopt='Binary::apt::APT::Keep-Downloaded-Packages "true"' \
    --include=systemd-sysv,dbus,iproute2,procps,curl,openssl,logrotate,openjdk-25-jre-headless \
    --setup-hook="$add_sid" --customize-hook="$download mariadb-server mariadb-backup" --customize-hook="$download -t sid mysql-server" \
    --customize-hook="$download -t sid openjdk-25-jre-headless" \
    trixie "$root.building" ${mirror:+"deb [signed-by=$keyring] $mirror trixie main"} ||
    die "mmdebstrap could not create $root. Check the network and HA_DEBIAN_MIRROR, then run this script again."
  mv "$root.building" "$root"
}

need_docker() {
  if ! docker info >/dev/null 2>&1 && ! on_path dockerd >/dev/null; then
    apt_install docker.io iptables
    # The service would change the firewall at the next boot. The tests start their own engine.
    ! on_path systemctl >/dev/null || as_root systemctl --quiet disable docker.service docker.socket containerd.service
  fi
  on_path docker >/dev/null || apt_install docker-cli
}

# Machines that have only what the README asks for, once fresh-machine.sh has added what Debian lacks.
install_fresh_machines() {
  need_docker
  root_file_system debian-12 bookworm ca-certificates,sudo,passwd
  jdk_root_file_system
}

jdk_root_file_system() { root_file_system debian-13 trixie openjdk-25-jdk-headless,sudo,passwd; }

install_containers() {
  local prefix=$servers_dir/docker-compose mirror
  need_docker
  if ! docker compose version >/dev/null 2>&1 && [ ! -d "$prefix/config" ]; then
    # Debian 12 has only version 1. The program is written in Go, so that of the next release runs here too.
    need_mmdebstrap
    say "containers: unpacking Docker Compose into $prefix"
    as_root rm -rf "$prefix"
    mkdir -p "$prefix"
    as_root mmdebstrap --quiet --variant=extract --include=docker-compose trixie "$prefix/root" ${mirror:+"deb [signed-by=$keyring] $mirror trixie main"} ||
      die "mmdebstrap could not download Docker Compose. Check the network, or install the Compose plugin of Docker."
    mkdir "$prefix/config"
    ln -s ../root/usr/libexec/docker/cli-plugins "$prefix/config/cli-plugins"
  fi
  root_file_system debian trixie hostname
  jdk_root_file_system
  root_file_system servers bookworm mariadb-server,redis-server,prometheus
  root_file_system mysql sid mysql-server-core,mysql-client-core
}

# Fakes the wall clock of one process: bench.sh faults only.
install_faketime() {
  [ -z "${HA_LIBFAKETIME:-}" ] || [ -r "$HA_LIBFAKETIME" ] ||
    die "HA_LIBFAKETIME is $HA_LIBFAKETIME, which cannot be read. Correct it or unset it."
  [ -n "${HA_LIBFAKETIME:-}" ] || compgen -G '/usr/lib/*-linux-gnu*/faketime/libfaketime.so.1' >/dev/null || apt_install libfaketime
}

# Master High Availability, which needs mysql-8: bench.sh peers only.
install_mha() {
  on_path masterha_manager >/dev/null || apt_install mha4mysql-manager mha4mysql-node
}

install_dba_tools() {
  local missing=()
  on_path pt-table-checksum >/dev/null || missing+=(percona-toolkit)
  on_path mariadb-dump >/dev/null || missing+=(mariadb-client)
  on_path mariadb-backup >/dev/null || missing+=(mariadb-backup)
  [ ${#missing[@]} -eq 0 ] || apt_install "${missing[@]}"
}

install_shellcheck() {
  on_path shellcheck >/dev/null || apt_install shellcheck
}

install_browser() {
  local missing=()
  on_path chromium >/dev/null || missing+=(chromium)
  on_path chromedriver >/dev/null || missing+=(chromium-driver)
  [ ${#missing[@]} -eq 0 ] || apt_install "${missing[@]}"
}

install_tools() {
  local missing=()
  on_path ip >/dev/null || missing+=(iproute2)
  on_path nft >/dev/null || missing+=(nftables)
  on_path gdb >/dev/null || missing+=(gdb)
  on_path ps >/dev/null || missing+=(procps)
  on_path curl >/dev/null || missing+=(curl)
  on_path mkfs.ext4 >/dev/null || missing+=(e2fsprogs)
  [ ${#missing[@]} -eq 0 ] || apt_install "${missing[@]}"
}

by_default=(mysql mysql-8 mariadb mariadb-newest postgresql redis redis-newest elasticsearch opensearch java-11 rocketmq middleware
  dba-tools bind knot powerdns haproxy nginx keepalived consul prometheus browser systemd ansible clients rumur cc sysbench shellcheck)
on_request=(containers fresh-machines debian-hosts faketime mha)

if [ "${1:-}" = -h ] || [ "${1:-}" = --help ]; then
  sed -n '2,/^set /s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"
  printf '\nInstalled by default: %s\nOnly if named: %s\n' "${by_default[*]}" "${on_request[*]}"
  exit 0
fi

trap restore_services EXIT

[ "$(uname -s)" = Linux ] || die "this is $(uname -s); the servers require Linux."
[ $# -gt 0 ] || set -- "${by_default[@]}"
for what in "$@"; do
  [[ $what != *' '* && " ${by_default[*]} ${on_request[*]} " == *" $what "* ]] ||
    die "unknown server '$what' (must be one of ${by_default[*]} ${on_request[*]})."
done
for what in "$@"; do
  "install_${what//-/_}"
done
install_tools
say "ready: $*"
