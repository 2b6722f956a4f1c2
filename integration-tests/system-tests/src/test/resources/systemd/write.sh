# Writes continuously. Each output line has the start time of a write, in epoch ms, and whether it was acknowledged.
# shellcheck shell=bash
while sleep 0.02; do
  now=$(date +%s%3N)
  if mariadb --user=app --password=app --connect-timeout=10 app -e 'INSERT INTO writes () VALUES ()' 2>/dev/null; then
    echo "$now yes"
  else
    echo "$now no"
  fi
done
