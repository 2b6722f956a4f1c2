#!/bin/bash
# Generates the passwords of the agent's and the replicas' accounts, once. Runs as root, to hand the files to the servers' user.
set -euo pipefail
umask 077
cd /run/credentials
for account in agent:ha_agent replication:repl; do
  file=${account%:*}.yaml
  [ ! -e "$file" ] || continue
  printf 'user: %s\npassword: p%s\n' "${account#*:}" "$(od -An -N15 -tx1 /dev/urandom | tr -d ' ')" >new
  chown 999:999 new
  mv new "$file"
done
