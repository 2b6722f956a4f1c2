#!/bin/bash
# Generates the passwords and the certificates, once. Members, masters and hactl each get their own volume, and the CA's
# key is discarded. Runs as root, to hand the files to the containers' user.
set -euo pipefail
umask 077
cd /run/credentials
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# put FILE TARGET [MODE]
put() {
  rm -f "$2.new"
  cp "$work/$1" "$2.new"
  chmod "${3:-600}" "$2.new"
  chown 999:999 "$2.new"
  mv -f "$2.new" "$2"
}

for account in agent:ha_agent replication:repl; do
  file=members/${account%:*}.yaml
  [ ! -e "$file" ] || continue
  printf 'user: %s\npassword: p%s\n' "${account#*:}" "$(openssl rand -hex 15)" >"$work/account"
  put account "$file"
done

# The CA's certificate is installed last, and so marks a volume as complete.
[ ! -e members/ca.crt ] || [ ! -e masters/ca.crt ] || [ ! -e admin/ca.crt ] || exit 0
rm -f {members,masters,admin}/ca.crt
certs() { bash /usr/local/bin/make-certs.sh --dir "$work" --days 3650 --cluster compose "$@"; }
certs ca >/dev/null
for number in 1 2 3; do
  certs master "master-$number" "master-$number" "$NETWORK.1$number" localhost >/dev/null
  for type in crt key; do put "master-master-$number.$type" "masters/master-$number.$type"; done
  # A member's agent and server share one certificate.
  for group in mysql mariadb redis; do
    certs agent "$group" "$group-$number" "$group-$number" >/dev/null
    for type in crt key; do put "agent-$group-$group-$number.$type" "members/$group-$number.$type"; done
  done
done
certs user admin >/dev/null
put cluster-secret masters/cluster-secret
for type in crt key; do put "user-admin.$type" "admin/admin.$type"; done
for volume in members masters admin; do
  put revoked-serials "$volume/revoked-serials" 644
  put ca.crt "$volume/ca.crt" 644
done
