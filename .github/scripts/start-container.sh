#!/usr/bin/env bash
# Starts the Debian container "tests" with a copy of the checkout. Only for a disposable runner: it changes the host's
# AppArmor policy. A workflow's own "container:" would expose the host's Docker socket, whose engine cannot see the
# tests' files and ports.
set -euo pipefail

micromamba=$(command -v micromamba)

# The profile of the runner's MySQL also confines every /usr/sbin/mysqld in a privileged container.
if sudo grep -qs '^/usr/sbin/mysqld ' /sys/kernel/security/apparmor/profiles; then
  sudo apparmor_parser --remove /etc/apparmor.d/usr.sbin.mysqld
fi

mkdir -p "$HOME/.m2/repository"
options=(
  # Network namespaces, loop devices, systemd-nspawn and a nested Docker engine.
  --privileged --cgroupns host
  # Reaps killed servers, whose process IDs would otherwise remain in use.
  --init
  # The tests' work directories. Docker's default is 64 MB and noexec.
  --tmpfs '/dev/shm:rw,exec,mode=1777,size=75%'
  # The nested engine cannot store its layers on an overlay file system.
  --env HA_SERVERS_DIR=/opt/servers --volume /opt/servers/docker
  --volume "$HOME/.m2/repository:/root/.m2/repository"
  --volume "$micromamba:/usr/local/bin/micromamba:ro"
  --env LANG=C.UTF-8
)
docker run --detach --name tests --workdir /src "${options[@]}" debian:12 sleep infinity

# Unlike a mount, a copy can belong to root, as Git requires, and is visible to the tests that boot an overlay of the
# root file system.
docker cp . tests:/src
docker exec tests chown -R root: /src

# The scripts assume these packages, which the minimal image lacks. Debian's unstable suite needs the current keyring.
docker exec tests apt-get update -qq
docker exec --env DEBIAN_FRONTEND=noninteractive tests apt-get install -y -qq --no-install-recommends \
  ca-certificates debian-archive-keyring git libatomic1 netbase openssl perl python3 unzip xz-utils

# Debian 12's versions of these are too old.
add_tool() {
  docker cp --follow-link "$2" "tests:/opt/$1"
  docker exec tests sh -c "ln -s /opt/$1/bin/* /usr/local/bin"
}
add_tool java "$JAVA_HOME"
add_tool maven "$(./mvnw --batch-mode --version | sed -n 's/^Maven home: //p')"
add_tool node "$(dirname "$(dirname "$(command -v node)")")"
