#!/bin/bash
# Starts a server fenced: start-server.sh mysql|mariadb|redis [--initialize-only]. Creates its accounts, for SQL servers
# only in an empty data directory. It replaces the official images' entry points, which cannot initialize a server that
# starts read-only. APP_PASSWORD is the password of the account 'app'. /run/credentials has the other passwords, ca.crt,
# and $HOSTNAME.crt with its key.
set -euo pipefail
# Compose mounts all of conf. A Kubernetes ConfigMap has no directories.
conf=/etc/ha-arbiter/servers
[ -d "$conf" ] || conf=/etc/ha-arbiter
data=/var/lib/mysql
ca=/run/credentials/ca.crt
own=/run/credentials/$HOSTNAME
password() { sed -n 's/^password: //p' "/run/credentials/$1.yaml"; }
agent=$(password agent)
replication=$(password replication)
for value in "$agent" "$replication" "${APP_PASSWORD:-}"; do
  if [[ ! $value =~ ^[A-Za-z0-9._-]{1,32}$ ]]; then
    echo "start-server.sh: APP_PASSWORD and the passwords in /run/credentials must each be 1 to 32 letters, digits, '.', '_' or '-'." >&2
    exit 2
  fi
done

# accounts AGENT-PRIVILEGES REPLICATION-PRIVILEGES
accounts() {
  cat <<SQL
SET sql_log_bin=0;
CREATE USER 'ha_agent'@'localhost' IDENTIFIED BY '$agent';
GRANT $1 ON *.* TO 'ha_agent'@'localhost';
GRANT SELECT ON mysql.* TO 'ha_agent'@'localhost';
GRANT SELECT ON performance_schema.* TO 'ha_agent'@'localhost';
CREATE USER 'repl'@'%' IDENTIFIED BY '$replication';
GRANT $2 ON *.* TO 'repl'@'%';
CREATE DATABASE app;
CREATE USER 'app'@'%' IDENTIFIED BY '$APP_PASSWORD';
GRANT ALL ON app.* TO 'app'@'%';
SQL
}

# is_new: true if the data directory must be initialized. Discards what an interrupted initialization has left.
is_new() {
  [ ! -e "$data/.initializing" ] || rm -rf "${data:?}"/*
  [ -z "$(ls --ignore lost+found "$data")" ] && touch "$data/.initializing"
}

option=${2:-}
start() { [ "$option" = --initialize-only ] || exec "$@"; }

# A replica skips the transactions that carry its own server ID, so a member that starts again with an empty volume
# needs a new one.
server_id() {
  local file=$data/.server-id-$HOSTNAME
  [ -s "$file" ] || echo $(((RANDOM << 15 | RANDOM) + 1)) >"$file"
  cat "$file"
}

# Like 'ha-agent before-start': waits for at most 30 s while the agent truncates a crashed primary's binary log.
await_agent() {
  local request=$data/.ha-arbiter-starting since=$SECONDS
  [ ! -e "$data/.ha-arbiter-primary" ] || mv -fT "$data/.ha-arbiter-primary" "$request" || return 0
  while [ "$((SECONDS - since))" -lt 30 ]; do
    [ "$(stat -c %h "$request" 2>/dev/null || echo 0)" -gt 1 ] || break
    sleep 0.05
  done
  rm -f "$request" || true
}

sql_options=(--datadir="$data" --socket="$data/mysql.sock" --pid-file=/tmp/mysqld.pid
  --log-bin=binlog --relay-log=relay --skip-name-resolve --event-scheduler=DISABLED
  --ssl-ca="$ca" --ssl-cert="$own.crt" --ssl-key="$own.key")
case ${1:-} in
  mysql)
    if is_new; then
      accounts 'CONNECTION_ADMIN, SYSTEM_VARIABLES_ADMIN, REPLICATION_SLAVE_ADMIN, REPLICATION CLIENT, SERVICE_CONNECTION_ADMIN, SYSTEM_USER, RELOAD, CLONE_ADMIN, XA_RECOVER_ADMIN' \
        'REPLICATION SLAVE, BACKUP_ADMIN' >/tmp/accounts.sql
      mysqld --no-defaults --initialize-insecure --datadir="$data" --secure-file-priv=NULL --init-file=/tmp/accounts.sql
      rm /tmp/accounts.sql "$data/.initializing"
    fi
    # The lock of a killed server may name a pid that another process has now.
    rm -f "$data/mysql.sock.lock"
    [ "$option" = --initialize-only ] || await_agent
    start mysqld --defaults-file="$conf/mysql-fenced.cnf" "${sql_options[@]}" --server-id="$(server_id)" --secure-file-priv=NULL --mysqlx=OFF
    ;;
  mariadb)
    if is_new; then
      mariadb-install-db --no-defaults --datadir="$data" --skip-test-db --skip-name-resolve --auth-root-authentication-method=socket >/dev/null
      {
        echo 'FLUSH PRIVILEGES;'
        accounts 'BINLOG MONITOR, REPLICA MONITOR, READ_ONLY ADMIN, REPLICATION MASTER ADMIN, REPLICATION SLAVE ADMIN, CONNECTION ADMIN, PROCESS, RELOAD' \
          'REPLICATION SLAVE'
      } | mariadbd --no-defaults --bootstrap --datadir="$data"
      rm "$data/.initializing"
    fi
    start mariadbd --defaults-file="$conf/mariadb-fenced.cnf" "${sql_options[@]}" --server-id="$(server_id)" --secure-file-priv=/usr/share
    ;;
  redis)
    umask 077
    # docs/without-join/first-redis-group.md and docs/without-join/certificates.md explain each line. The agent reads
    # the file too.
    cat >/data/redis.conf <<CONF
dir /data
appendonly yes
unixsocket /data/redis.sock
tls-port 6380
tls-cert-file $own.crt
tls-key-file $own.key
tls-ca-cert-file $ca
tls-replication yes
replicaof 127.0.0.1 1
masteruser repl
masterauth $replication
repl-backlog-size 64mb
repl-backlog-ttl 0
repl-ping-replica-period 1
repl-diskless-sync-delay 0
min-replicas-max-lag 10
user default off ~* &* +@all
user ha_agent on >$agent nocommands resetkeys resetchannels +ping +info +role +replicaof +client|id +client|list +client|kill +client|pause +client|unpause +config|get +config|set +script|kill +function|kill +bgsave +failover|abort +acl|dryrun +acl|list +subscribe &__sentinel__:hello
user repl on >$replication nocommands resetkeys resetchannels +psync +sync +replconf +ping
user app on >$APP_PASSWORD ~* &* +@all -@admin -@dangerous +role +info
CONF
    start redis-server /data/redis.conf
    ;;
  *)
    echo "start-server.sh: the engine is '${1:-}' (must be mysql, mariadb or redis)." >&2
    exit 2
    ;;
esac
