#!/usr/bin/env bash
# Builds the container images of master, agent and hactl into the local Docker engine: docs/how-to/containers.md.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"

usage() {
  cat <<'USAGE'
usage: scripts/build-images.sh

Builds the images PREFIXmaster, PREFIXagent and PREFIXcli, tagged with the project's version and with "latest".

  HA_IMAGE_PREFIX  The prefix of the names, such as registry.example/ha-arbiter/ (default: ha-arbiter/).
  HA_OS_IMAGE      The base image: Debian or Ubuntu (default: debian:13-slim).
  HA_JDK_IMAGE     The image whose jlink creates the Java runtime (default: eclipse-temurin:25-jdk).
USAGE
}

case ${1:-} in
  '') ;;
  -h | --help) usage && exit 0 ;;
  *) die "unknown option '$1' (expected --help or no option)" ;;
esac

need_build_tools
docker info >/dev/null 2>&1 || die "no Docker engine responds: run 'docker info' to see why"
prefix=${HA_IMAGE_PREFIX:-ha-arbiter/}
log=$home/target/images.log
# The licence is outside scripts/images, and the whole checkout would be too large a build context.
context=$home/target/image-context
install -D -m 644 -t "$context" "$home/LICENSE" "$home"/scripts/images/*

# logged DESCRIPTION COMMAND...
logged() {
  say "building $1"
  "${@:2}" >"$log" 2>&1 || {
    print_build_failure "$log"
    die "cannot build $1; the full output is in $log"
  }
}

cd "$home"
logged "the base image" docker build --network host --tag "${prefix}base" \
  --build-arg "OS_IMAGE=${HA_OS_IMAGE:-debian:13-slim}" --build-arg "JDK_IMAGE=${HA_JDK_IMAGE:-eclipse-temurin:25-jdk}" "$context"
logged "the images" mvn -B -ntp -Pimages -DskipTests "-Dimage.prefix=$prefix" \
  "-Dimage.architecture=$(docker image inspect --format '{{.Architecture}}' "${prefix}base")" -pl ha-master,ha-agent,ha-cli -am package
for component in master agent cli; do
  docker images --format '{{.Repository}}:{{.Tag}}  {{.Size}}' "$prefix$component:latest"
done
