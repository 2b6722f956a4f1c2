#!/usr/bin/env bash
# Checks the links of the documentation, and builds it into a searchable site with VitePress.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/prepare.sh"

usage() {
  cat <<'EOF'
usage: scripts/build-docs.sh [--check | --serve]

  (no option)  Check all links, then build the site in target/docs-site.
  --check      Only check the links.
  --serve      Build the site, and serve it at http://localhost:4173/ until Ctrl-C.

Needs Node.js 26, and installs VitePress into target/docs-build. The exit code is 1 if a link points to
a file or a heading that does not exist, or if docs/README.md does not list a page.
EOF
}

[ $# -le 1 ] || die "expected at most one option, got '$*' (see --help)"
case ${1:-} in
  '' | --check | --serve) ;;
  -h | --help)
    usage
    exit 0
    ;;
  *) die "unknown option '$1' (expected --check, --serve, --help or no option)" ;;
esac

need_node

source=$home/scripts/docs-site
work=$home/target/docs-build
mkdir -p "$work"
cd "$work"
if ! cmp -s "$source/package-lock.json" installed.json; then
  say "installing VitePress into $work"
  cp "$source/package.json" "$source/package-lock.json" .
  npm ci --loglevel=error --ignore-scripts --no-audit --no-fund || die "npm ci failed in $work; it needs the npm registry"
  cp package-lock.json installed.json
fi

# Node resolves imports from a script's own directory, so the scripts run beside node_modules.
rm -rf pages
cp "$source/stage.mjs" .
node stage.mjs "$home" pages || die "fix the links listed above"
[ "${1:-}" != --check ] || exit 0

cp "$source/config.mjs" pages/.vitepress/
node_modules/.bin/vitepress build pages
say "the site is in $home/target/docs-site"
[ "${1:-}" != --serve ] || exec node_modules/.bin/vitepress preview pages
