#!/bin/bash
# Makes GROUP-1 the first primary of each new group: promote-first.sh GROUP... Leaves a group that has a primary
# unchanged.
set -uo pipefail
for group in "$@"; do
  while true; do
    if status=$(hactl group show "$group" --output json 2>&1); then
      grep -q '"primary":"[^"]' <<<"$status" && break
      if [ "$(grep -o '"state":"running"' <<<"$status" | wc -l)" -eq 3 ]; then
        status=$(hactl promote "$group" "$group-1" --reason "a new group" 2>&1) && break
      fi
    fi
    if [ "$SECONDS" -gt 600 ]; then
      printf 'promote-first.sh: group %s has no primary after 10 minutes. The last response:\n%s\n' "$group" "$status" >&2
      exit 1
    fi
    sleep 2
  done
  echo "Group $group has a primary."
done
