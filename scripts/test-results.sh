# Sourced by test.sh after prepare.sh: saves the results of passed jobs, and restores them for --resume.
# A result is valid for the same inputs, privileges and servers, in any checkout.
# shellcheck shell=bash disable=SC2154
results_dir=${HA_RESULTS_DIR:-$HOME/.cache/ha-arbiter/results}

digest() { sha256sum | cut -c 1-32; }

# list_files: prints a line with the checksum of each file in the current directory, and another if the file is
# executable. Other permissions depend on a clone's umask. It omits logs, such as the redirected output of test.sh.
list_files() {
  local files=(. \( -name target -o -name .git -o -name .idea -o -name .vscode -o -name '*.log' -o -name nohup.out \) -prune -o -type f)
  {
    find "${files[@]}" -perm -u+x -printf 'executable %p\n'
    find "${files[@]}" -exec sha256sum {} +
  } | LC_ALL=C sort
}

# test_class_inputs: prints a line as in suites.txt for each class *IT that no other Java file names. Only the suite
# of its tag can depend on such a class, and the gate and ci, which may run some of its methods.
test_class_inputs() {
  local file suite
  { grep -rowE --include='*.java' --exclude-dir=target '[A-Z][A-Za-z0-9]*IT' . || true; } | LC_ALL=C sort -u |
    awk -F : '{ users[$2]++ } $1 ~ "/" $2 "[.]java$" { own[$2] = $1 } END { for (name in own) if (users[name] == 1) print own[name] }' |
    while read -r file; do
      # A class that inherits its tag stays an input of every suite.
      suite=$(grep -oP '@Tag\("\K[a-z-]+' "$file" | grep -m 1 -xFf <(cut -d ' ' -f 1 "$home/scripts/suites.txt")) || continue
      echo "${file#.} $suite" {gate,ci}/{system,engines}
    done
}

# input_digest JOB: reads the output of list_files, and prints a digest of the job's inputs according to suites.txt and
# class_inputs, which is the output of test_class_inputs.
input_digest() {
  awk -v job="$1" '
    NR == FNR {
      if (/^\//) {
        prefix[++rules] = "." $1
        reads[rules] = job ~ /(^|\/)unit$/ || $2 == "*" || index($0 " ", " " job " ")
      }
      next
    }
    {
      rule = rules
      while (rule && index($2, prefix[rule]) != 1) rule--
      if (!rule || reads[rule]) print
    }' <(cat "$home/scripts/suites.txt" - <<<"$class_inputs") - | digest
}

# describe_machine gate|suites: prints the privileges, which determine the skipped tests, and the versions of Java and
# the servers. The gate ignores the servers that only suites use, so that installing those does not discard its results.
describe_machine() {
  local servers=${HA_SERVERS_DIR:-$HOME/.cache/ha-arbiter} PATH=$PATH:/usr/local/sbin:/usr/sbin program
  local programs=("${JAVA_HOME:+$JAVA_HOME/bin/}java" "${HA_MYSQLD:-mysqld}" "$servers/mysql/bin/mysqld" "${HA_MARIADBD:-mariadbd}"
    "${HA_REDIS_SERVER:-redis-server}")
  id -u
  grep '^CapEff' /proc/self/status
  env | grep '^HA_' | grep -v '^HA_RESULTS_DIR=' | LC_ALL=C sort || true
  "${HA_NAMED:-named}" -v || true
  if [ "$1" != gate ]; then
    programs+=("$servers"/*/bin/{mysqld,mariadbd,redis-server,valkey-server,consul,java})
    dpkg-query --show ansible-core chromium haproxy keepalived knot nginx pdns-server percona-toolkit postgresql prometheus systemd || true
    find "$servers" -maxdepth 3 -name '*.jar' -printf '%P\n' | LC_ALL=C sort || true
  fi
  for program in "${programs[@]}"; do "$program" --version || true; done
} 2>/dev/null

# save_result JOB KEY: also deletes the job's results of more than 30 days ago.
save_result() {
  local file=$results_dir/$1/$2.tar.gz
  mkdir -p "${file%/*}" && tar -czf "$file.$$" -C "$output/$1" . && mv "$file.$$" "$file" &&
    find "${file%/*}" -name '*.tar.gz*' -mtime +30 -delete
}

# restore_result JOB KEY: fails if there is no such result.
restore_result() {
  [ -e "$results_dir/$1/$2.tar.gz" ] && rm -rf "${output:?}/$1" && mkdir -p "$output/$1" &&
    tar -xzf "$results_dir/$1/$2.tar.gz" -C "$output/$1"
}

# forget_result JOB KEY
forget_result() { rm -f "$results_dir/$1/$2.tar.gz"; }
