# Sourced by test.sh and bench.sh after prepare.sh: a Docker engine and the images for the container tests, without a
# registry.
# shellcheck shell=bash disable=SC2154
servers_dir=${HA_SERVERS_DIR:-$HOME/.cache/ha-arbiter}
engine_pid=

# Removes the containers, networks and volumes of the tests, which an interrupted run leaves behind. ComposeStack
# chooses the prefix, and Testcontainers appends six random characters.
remove_test_containers() {
  local filter='name=^ha-arbiter-test[a-z0-9]{6}[-_]'
  docker ps --all --quiet --filter "$filter" | xargs -r docker rm --force --volumes >/dev/null
  docker network ls --quiet --filter "$filter" | xargs -r docker network rm >/dev/null
  docker volume ls --quiet --filter "$filter" | xargs -r docker volume rm >/dev/null
}

stop_containers() {
  ! docker info >/dev/null 2>&1 || remove_test_containers
  stop_engine
}

# Stops the engine if this script has started it.
stop_engine() {
  if [ -n "$engine_pid" ]; then
    kill "$engine_pid" 2>/dev/null || true
    wait "$engine_pid" || true
    engine_pid=
  fi
}

# Uses the running engine, or starts one with its own directories, which leaves the host's firewall and routing
# unchanged. Returns 1 with the reason in HA_NO_CONTAINERS if there is none.
start_engine() {
  ! docker info >/dev/null 2>&1 || return 0
  # An engine without a bridge deletes docker0, even if it belongs to another engine.
  export HA_NO_CONTAINERS="this host has an engine (docker0 exists), but 'docker info' fails"
  [ ! -e /sys/class/net/docker0 ] || return 1
  HA_NO_CONTAINERS="none is running, and starting one requires root"
  [ "$(id -u)" = 0 ] || return 1
  local run=/run/ha-arbiter-docker log=$home/target/dockerd.log until=$((SECONDS + 60))
  mkdir -p "$run" "$home/target"
  echo '{}' >"$run/daemon.json"
  PATH=$PATH:/usr/sbin dockerd --config-file "$run/daemon.json" --host "unix://$run/docker.sock" --pidfile "$run/docker.pid" \
    --exec-root "$run" --data-root "$servers_dir/docker" --bridge none --iptables=false --ip-forward=false --ip-masq=false >"$log" 2>&1 &
  engine_pid=$!
  export DOCKER_HOST=unix://$run/docker.sock
  until docker info >/dev/null 2>&1; do
    if ! kill -0 "$engine_pid" 2>/dev/null || [ "$SECONDS" -ge "$until" ]; then
      HA_NO_CONTAINERS="dockerd did not start: $(tail -n 1 "$log")"
      return 1
    fi
    sleep 0.2
  done
  unset HA_NO_CONTAINERS
}

# stand_in VARIABLE NAME ROOT-FILE-SYSTEM [OPTION OF docker import]...: unless VARIABLE names an image, sets it to a
# local one.
stand_in() {
  local image=ha-test/$2
  [ -z "${!1:-}" ] || return 0
  docker image inspect "$image" >/dev/null 2>&1 ||
    docker import --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin' "${@:4}" "$servers_dir/images/$3.tar" "$image" >/dev/null ||
    die "cannot import $servers_dir/images/$3.tar into Docker"
  export "$1=$image"
}

# prepare_containers: provides an engine and all images; the caller runs stop_containers at its exit. Without an engine
# it only sets HA_NO_CONTAINERS, which the tests report as the reason for their skip.
prepare_containers() {
  "$home/scripts/install-servers.sh" containers
  start_engine || return 0
  remove_test_containers
  if ! docker compose version >/dev/null 2>&1; then
    export DOCKER_CONFIG=$servers_dir/docker-compose/config
  fi
  stand_in HA_OS_IMAGE debian debian
  stand_in HA_JDK_IMAGE jdk debian-13
  stand_in HA_MYSQL_IMAGE mysql mysql
  stand_in HA_MARIADB_IMAGE mariadb servers
  stand_in HA_REDIS_IMAGE redis servers
  stand_in HA_PROMETHEUS_IMAGE prometheus servers --change 'ENTRYPOINT ["prometheus"]' --change 'USER nobody'
  # Ryuk and the startup checks would pull images, and the detection of the host needs the default bridge.
  export HA_IMAGE_PREFIX=ha-test/ TESTCONTAINERS_RYUK_DISABLED=true TESTCONTAINERS_CHECKS_DISABLE=true TESTCONTAINERS_HOST_OVERRIDE=127.0.0.1
  "$home/scripts/build-images.sh"
}

# prepare_fresh_machines: as prepare_containers, with the images of fresh-machine.sh.
prepare_fresh_machines() {
  "$home/scripts/install-servers.sh" fresh-machines
  start_engine || return 0
  stand_in HA_DEBIAN_12_IMAGE debian-12 debian-12
  stand_in HA_DEBIAN_13_IMAGE debian-13 debian-13
}
