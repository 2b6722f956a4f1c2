#!/usr/bin/env bash
# Writes the logs and reports of the tests to standard output as a .tar.gz, without the servers' data and keys.
set -euo pipefail
shopt -s nullglob

mkdir -p target/{tests,chaos,faults}
{
  find target -maxdepth 1 -name '*.log' -print0
  find target/{tests,chaos,faults} -type f -print0
  for directory in /dev/shm/ha-arbiter-*; do
    # -xdev skips the root file systems that an interrupted test has left mounted. Numbered logs are RocksDB's data.
    find "$directory" -xdev -type f \( -name '*.log' -o -name '*.out' -o -name log -o -name '*.jsonl' \) ! -regex '.*/[0-9]+\.log' -print0
  done
} | tar --create --gzip --ignore-failed-read --null --files-from -
