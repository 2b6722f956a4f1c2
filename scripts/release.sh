#!/usr/bin/env bash
# Builds the files of a release from the current commit; docs/contributing/releasing.md describes the procedure.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"

usage() {
  cat <<'EOF'
usage: scripts/release.sh [--verify]

Builds the current commit, and writes these files to target/release: for the master, the agent, hactl and the member service,
a Debian package, an RPM, an archive and a CycloneDX SBOM; and SHA256SUMS. Each package serves both amd64 and arm64.
Runs no tests, and rejects uncommitted changes.

  --verify  Build again with another directory, time zone, locale and umask, and fail unless all files are identical.
EOF
}

verify=false
for option in "$@"; do
  case $option in
    --verify) verify=true ;;
    -h | --help)
      usage
      exit 0
      ;;
    *) die "unknown option '$option' (expected --verify, --help or no option)" ;;
  esac
done

cd "$home"
commit=$(git rev-parse --verify HEAD) || die "$home must be a Git checkout, because a release is built from a commit"
changes=$(git status --porcelain)
[ -z "$changes" ] || die "a release is built from a commit, so commit or remove these changes first:"$'\n'"$changes"
need_build_tools
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# build_release NAME: builds a fresh copy of the commit, and collects its files in $work/NAME.
build_release() (
  # Jars record the modes of their files.
  umask 022
  local source=$work/$1-source log=$home/target/release-$1.log
  mkdir -p "$source" "$work/$1" "$home/target"
  git -c tar.umask=022 archive "$commit" | tar -x -C "$source"
  cd "$source"
  mvn -B -ntp -Ppackages -DskipTests -pl ha-master,ha-agent,ha-cli,member-workload -am package </dev/null >"$log" 2>&1 || {
    tail -n 40 "$log" >&2
    die "the build failed; its full output is in $log"
  }
  cp ./*/target/ha-arbiter-*.{deb,rpm,tar.gz,cdx.json} "$work/$1"
  cd "$work/$1"
  export LC_ALL=C
  sha256sum ha-arbiter-* >SHA256SUMS
)

say "building $commit"
build_release first
if $verify; then
  say "building it again"
  (
    umask 077
    export TZ=Pacific/Chatham LC_ALL=POSIX
    build_release second
  )
  if ! diff "$work"/{first,second}/SHA256SUMS >&2; then
    rm -rf target/release-differences
    mkdir target/release-differences
    mv "$work"/{first,second} target/release-differences
    die "the two builds differ; both are in target/release-differences"
  fi
  say "both builds are identical"
fi
rm -rf target/release
mv "$work/first" target/release
cat target/release/SHA256SUMS
say "the files are in $home/target/release"
