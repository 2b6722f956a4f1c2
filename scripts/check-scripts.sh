#!/usr/bin/env bash
# Runs ShellCheck on every shell script of the checkout, apart from Maven's wrapper. The suite "unit" calls it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
command -v shellcheck >/dev/null || scripts/install-servers.sh shellcheck

find . \( -name target -o -name .git -o -name mvnw \) -prune -o \
  -type f \( -name '*.sh' -o ! -name '*.*' -exec grep -qI '^#!.*sh$' {} \; \) -print0 |
  xargs -0 shellcheck --external-sources --source-path=SCRIPTDIR --format=gcc
