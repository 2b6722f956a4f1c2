#!/usr/bin/env bash
# Builds the files of a release from the current commit; docs/contributing/releasing.md describes the procedure.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"
. "$home/scripts/signing.sh"

usage() {
  cat <<'EOF'
usage: scripts/release.sh [--verify] [--key FILE]
       scripts/release.sh --key FILE --sign DIRECTORY

Builds the current commit, and writes these files to target/release: for the master, the agent, hactl and the member service,
a Debian package, an RPM, an archive and a CycloneDX SBOM; ha-client's jars and POM; and SHA256SUMS. Each package serves both amd64
and arm64. Runs no tests, uploads nothing, and rejects uncommitted changes.

  --verify          Build again with another directory, time zone, locale and umask, and fail unless all files are identical.
  --key FILE        Sign with this secret key, the output of 'gpg --export-secret-keys', which must have no passphrase. The directory
                    then is an APT repository, and has a bundle of ha-client for Maven Central.
  --sign DIRECTORY  Build nothing, and sign the files of an earlier build.
EOF
}

verify=false key='' built=''
while [ $# -gt 0 ]; do
  case $1 in
    --verify) verify=true ;;
    --key)
      key=${2:-}
      [ -n "$key" ] || die "--key needs a file"
      shift
      ;;
    --sign)
      built=${2:-}
      [ -n "$built" ] || die "--sign needs a directory"
      shift
      ;;
    -h | --help)
      usage
      exit 0
      ;;
    *) die "unknown option '${1%%[[:space:]]*}' (expected --verify, --key FILE, --sign DIRECTORY or --help)" ;;
  esac
  shift
done
if [ -n "$built" ]; then
  [ -n "$key" ] || die "--sign needs --key"
  ! $verify || die "--sign builds nothing, so it cannot be combined with --verify"
fi

need_build_tools
work=$(mktemp -d)
trap 'forget_key; rm -rf "$work"' EXIT
[ -z "$key" ] || load_key "$key"
if [ -n "$built" ]; then
  sign_release "$built"
  exit 0
fi

cd "$home"
commit=$(git rev-parse --verify HEAD) || die "$home must be a Git checkout, because a release is built from a commit"
changes=$(git status --porcelain)
[ -z "$changes" ] || die "a release is built from a commit, so commit or remove these changes first:"$'\n'"$changes"

# build_release NAME: builds a fresh copy of the commit, and collects its files in $work/NAME.
build_release() (
  # Jars record the modes of their files.
  umask 022
  local source=$work/$1-source log=$home/target/release-$1.log
  mkdir -p "$source" "$work/$1" "$home/target"
  git -c tar.umask=022 archive "$commit" | tar -x -C "$source"
  cd "$source"
  mvn -B -ntp -Ppackages -DskipTests -pl ha-master,ha-agent,ha-cli,ha-client,member-workload -am package </dev/null >"$log" 2>&1 || {
    print_build_failure "$log"
    die "the build failed; its full output is in $log"
  }
  cp ./*/target/ha-arbiter-*.{deb,rpm,tar.gz,cdx.json} ha-client/target/ha-client-*.{jar,pom} "$work/$1"
  cd "$work/$1"
  # shellcheck disable=SC2030,SC2031 # only this subshell sorts file names
  export LC_ALL=C
  sha256sum ha-* >SHA256SUMS
)

say "building $commit"
build_release first
if $verify; then
  say "building it again"
  (
    umask 077
    TZ=Pacific/Chatham LC_ALL=POSIX build_release second
  )
  if ! diff "$work"/{first,second}/SHA256SUMS >&2; then
    rm -rf target/release-differences
    mkdir target/release-differences
    mv "$work"/{first,second} target/release-differences
    die "the two builds differ; both are in target/release-differences"
  fi
  say "both builds are identical"
fi
[ -z "$key" ] || sign_release "$work/first"
rm -rf target/release
mv "$work/first" target/release
cat target/release/SHA256SUMS
say "the files are in $home/target/release"
