#!/usr/bin/env bash
# Checks the SBOMs of a release for known vulnerabilities; see docs/contributing/continuous-integration.md.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"

scanner_version=2.2.2

usage() {
  cat <<'EOF'
usage: scripts/scan-sboms.sh [FILE.cdx.json]...

Scans these SBOMs, by default those that scripts/release.sh wrote to target/release, with OSV-Scanner 2. The scanner sends the names
and versions of the libraries to osv.dev. If osv-scanner is not on the PATH, micromamba installs it from conda-forge.

The exit code is 0 only if every SBOM was scanned and has no vulnerability other than those accepted in .github/osv-scanner.toml.
EOF
}

for option in "$@"; do
  case $option in
    -h | --help)
      usage
      exit 0
      ;;
    -*) die "unknown option '$option' (expected --help or SBOM files)" ;;
  esac
done
[ $# -gt 0 ] || set -- "$home"/target/release/*.cdx.json
for sbom in "$@"; do
  [ -f "$sbom" ] || die "$sbom does not exist: run scripts/release.sh to build the SBOMs"
done

prefix=${HA_SERVERS_DIR:-$HOME/.cache/ha-arbiter}/osv-scanner-$scanner_version
PATH=$PATH:$prefix/bin
if ! command -v osv-scanner >/dev/null; then
  command -v micromamba >/dev/null || die "neither osv-scanner nor micromamba is on the PATH: install one of them"
  say "installing OSV-Scanner into $prefix"
  micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "osv-scanner=$scanner_version" >/dev/null ||
    die "micromamba could not install OSV-Scanner: check the network, or put osv-scanner on the PATH"
fi

# One scan for each file: in a combined scan, an SBOM that lists no libraries would pass.
vulnerable=()
for sbom in "$@"; do
  say "scanning $sbom"
  status=0
  osv-scanner scan source --config "$home/.github/osv-scanner.toml" --all-vulns --lockfile "$sbom" || status=$?
  case $status in
    0) ;;
    1) vulnerable+=("$(basename "$sbom")") ;;
    *) die "$sbom was not scanned: osv-scanner exited with code $status (see above)" ;;
  esac
done
[ "${#vulnerable[@]}" -eq 0 ] ||
  die "found vulnerabilities in ${vulnerable[*]}: upgrade the libraries, or accept the findings in .github/osv-scanner.toml"
say "the scan passed"
