# Sourced by release.sh, whose private directory is $work: signs a release for APT and Maven Central.
# shellcheck shell=bash disable=SC2154

# Uses a keyring that has only the release's key, and never asks for a passphrase.
release_gpg() { gpg --homedir "$work/gnupg" --batch --yes --quiet --pinentry-mode loopback --digest-algo SHA512 "$@"; }

# The agent would keep the key in memory.
forget_key() { [ ! -d "$work/gnupg" ] || gpgconf --homedir "$work/gnupg" --kill gpg-agent || true; }

# load_key FILE: imports the key and makes a trial signature, so that a bad key fails before the build. Sets
# fingerprint.
load_key() {
  local file=$1 program keys validity status
  for program in gpg dpkg-deb; do
    command -v "$program" >/dev/null || die "--key needs $program: install the packages gnupg and dpkg"
  done
  [[ $file != *$'\n'* && ${#file} -le 255 ]] || die "--key must be the name of a file, not the key itself"
  [[ -r $file && ! -d $file ]] || die "cannot read the key file $file: create it with 'gpg --export-secret-keys KEY-ID'"
  mkdir -m 700 "$work/gnupg"
  # GnuPG's messages quote the lines of a damaged key.
  release_gpg --import <"$file" >/dev/null 2>&1 ||
    die "$file is not an OpenPGP key, or is damaged: create it with 'gpg --export-secret-keys KEY-ID'"

  keys=$(release_gpg --with-colons --list-keys)
  [ "$(grep -c '^pub:' <<<"$keys")" = 1 ] || die "$file must contain exactly one key: create it with 'gpg --export-secret-keys KEY-ID'"
  fingerprint=$(awk -F: '$1 == "fpr" { print $10; exit }' <<<"$keys")
  [ -n "$(release_gpg --with-colons --list-secret-keys)" ] ||
    die "$file has only the public part of the key $fingerprint: create it with 'gpg --export-secret-keys $fingerprint'"
  # The state of the best key or subkey that is meant for signing: - is valid, e expired and r revoked.
  validity=$(awk -F: '$1 ~ /^[ps]ub$/ && $12 ~ /s/ { print $2 }' <<<"$keys" | LC_ALL=C sort | sed -n 1p)
  case $validity in
    e) die "the key $fingerprint has expired: extend it with 'gpg --quick-set-expire', and export it again" ;;
    r) die "the key $fingerprint is revoked: use another key" ;;
  esac
  if ! status=$(release_gpg --status-fd 1 --output "$work/trial.sig" --detach-sign </dev/null 2>/dev/null); then
    [[ $status != *NEED_PASSPHRASE* ]] ||
      die "the key $fingerprint is locked by a passphrase: remove it from a copy of the key with 'gpg --passwd', and export that copy"
    die "the key $fingerprint cannot sign: $file must contain the secret part of a valid signing key or subkey"
  fi
}

# sign_release DIRECTORY: signs the files that its SHA256SUMS lists.
sign_release() (
  [ -f "$1/SHA256SUMS" ] || die "$1 has no SHA256SUMS, so it is not a release: build one with scripts/release.sh"
  cd "$1" || exit
  umask 022
  export LC_ALL=C
  sha256sum --check --strict --quiet SHA256SUMS >&2 || die "the files in $1 differ from its SHA256SUMS: build the release again"
  release_gpg --armor --export "$fingerprint" >ha-arbiter.asc
  release_gpg --armor --detach-sign SHA256SUMS
  write_apt_index
  write_central_bundle
  say "signed with the key $fingerprint"
)

# released SUFFIX: prints the names in SHA256SUMS that end with this regular expression. Other files in the directory
# are not signed.
released() { awk -v suffix="$1\$" '$2 ~ suffix { print $2 }' SHA256SUMS; }

checksum() { "$1sum" <"$2" | cut -d ' ' -f 1; }

# A flat repository: it has no subdirectories, so a site that only attaches files to a release can serve it too.
write_apt_index() {
  local deb
  for deb in $(released '[.]deb'); do
    dpkg-deb --field "$deb"
    printf 'Filename: %s\nSize: %s\nSHA256: %s\n\n' "$deb" "$(stat -c %s "$deb")" "$(checksum sha256 "$deb")"
  done >Packages
  release_gpg --output InRelease --clearsign <<EOF
Origin: HA Arbiter
Label: HA Arbiter
Date: $(date -u -R)
SHA256:
 $(checksum sha256 Packages) $(stat -c %s Packages) Packages
EOF
}

# The archive that the Central Portal accepts: a Maven repository in which each file has a signature and two checksums.
write_central_bundle() {
  local pom version directory file algorithm
  pom=$(released '[.]pom')
  version=${pom#ha-client-}
  version=${version%.pom}
  directory=$work/central/org/haarbiter/ha-client/$version
  mkdir -p "$directory"
  for file in $(released '[.](jar|pom)'); do
    cp "$file" "$directory"
    release_gpg --armor --detach-sign "$directory/$file"
    for algorithm in md5 sha1; do
      checksum "$algorithm" "$file" >"$directory/$file.$algorithm"
    done
  done
  jar --create --no-manifest --file "ha-client-$version-central.zip" -C "$work/central" org
  grep -q '<connection>scm:git:[^<]' "$pom" ||
    say "warning: Maven Central will reject the bundle, because the POM has no URL: set repository.url in pom.xml"
}
