#!/usr/bin/env bash
# Runs a command as a new user would: in a copy of this checkout, on a machine that has only Debian, Java, Maven and
# sudo.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"
. "$home/scripts/containers.sh"

usage() {
  cat <<'EOF'
usage: scripts/fresh-machine.sh 12|13 root|sudo|sudo-apt COMMAND

Runs a shell command, such as scripts/test.sh, in a copy of this checkout in a new container: Debian 13 with its own Java 25, or
Debian 12 with this host's JDK. Both get this host's Maven. The container has Docker's default capabilities and a /dev/shm of 64 MB.
It shares this host's network, and gets a copy of its ~/.m2, its local certificate authorities and its settings for APT's downloads.

  root      The command runs as root.
  sudo      It runs as an ordinary user with sudo.
  sudo-apt  It runs as an ordinary user whose sudo allows only apt-get.
EOF
}

case ${1:-} in -h | --help) usage && exit 0 ;; esac
[[ $# == 3 && $1 =~ ^1[23]$ && $2 =~ ^(root|sudo|sudo-apt)$ ]] || die "expected 12|13 root|sudo|sudo-apt COMMAND, got '$*' (see --help)"

# enter ACCOUNT COMMAND: runs in the container, with the checkout's archive as its input.
enter() {
  local user=root commands=ALL directory
  if [ "$1" != root ]; then
    user=tester
    [ "$1" = sudo ] || commands=/usr/bin/apt-get
    useradd --create-home --shell /bin/bash "$user"
    echo "$user ALL=(root) NOPASSWD: $commands" >"/etc/sudoers.d/$user"
  fi
  directory=$(getent passwd "$user" | cut -d: -f6)
  mkdir "$directory/ha-arbiter"
  tar --extract --directory "$directory/ha-arbiter"
  [ ! -d /mnt/m2 ] || cp -r /mnt/m2 "$directory/.m2"
  chown -R "$user:" "$directory"
  ln -s /opt/*/bin/* /usr/local/bin
  echo "$APT_SETTINGS" >/etc/apt/apt.conf.d/99host
  update-ca-certificates >/dev/null
  su --login "$user" --command "cd ha-arbiter && { $2
}" </dev/null
}

# After an interrupted suite, stop_containers finds the container by this name.
name=ha-arbiter-testdebian-$$
trap 'docker rm --force "$name" >/dev/null 2>&1 || true; stop_engine' EXIT
prepare_fresh_machines >&2
[ -z "${HA_NO_CONTAINERS:-}" ] || die "no container engine: $HA_NO_CONTAINERS"
image=HA_DEBIAN_$1_IMAGE authorities=/usr/local/share/ca-certificates
APT_SETTINGS=$(apt-config dump | grep -E '^Acquire::(https?::|Check-)' || true)
export APT_SETTINGS
options=(--rm --interactive --network host --name "$name" --env APT_SETTINGS)
installation_of() { dirname "$(dirname "$(readlink -f "$(command -v "$1")")")"; }
options+=(--volume "$(installation_of mvn):/opt/maven:ro")
[ "$1" = 13 ] || options+=(--volume "$(installation_of javac):/opt/java:ro")
[ ! -d "$HOME/.m2" ] || options+=(--volume "$HOME/.m2:/mnt/m2:ro")
[ ! -d "$authorities" ] || options+=(--volume "$authorities:$authorities:ro")
tar --create --directory "$home" --exclude target --exclude node_modules . |
  docker run "${options[@]}" "${!image}" bash -ec "$(declare -f enter); enter \"\$@\"; exit" enter "$2" "$3"
