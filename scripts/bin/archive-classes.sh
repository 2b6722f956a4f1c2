#!/usr/bin/env bash
# Creates the CDS archives that speed up the start of masters, agents and hactl: scripts/bin/archive-classes.sh [FILE]
# With FILE, writes only the master's archive, to that file. Otherwise each program next to this script gets its archive
# where it expects it. Run it again after each build and for each JVM; an archive older than the build is ignored.
# demo.sh and bench.sh run it when they build, and the Debian packages when they are configured.
set -euo pipefail
bin=$(cd "$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")" && pwd)
. "$bin/launch.sh"
file=${1:-}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/agent" "$work/master"

has() { [ -f "$home/$1.jar" ] || [ -d "$home/$1/target/lib" ]; }

# train MODULE PROGRAM ARGUMENTS...: creates the archive of a program that runs its startup code alone and exits.
train() {
  local jar libraries archive
  find_program "$1"
  archive=${file:-$archive}
  rm -f "$archive"
  if HA_ARBITER_ARCHIVE_TO=$work/$1.jsa timeout 100 "$bin/$2" "${@:3}" >"$work/log" 2>&1 && [ -s "$work/$1.jsa" ]; then
    mv "$work/$1.jsa" "$archive"
  else
    echo "archive-classes.sh: could not create the CDS archive of $2, which will start more slowly:" >&2
    tail -n 3 "$work/log" >&2
    return 1
  fi
}

if [ -z "$file" ]; then
  ! has ha-cli || train ha-cli hactl || true
  ! has ha-agent || train ha-agent ha-agent "$work/agent" || true
  has ha-master || exit 0
fi
train ha-master ha-master "$work/master"
