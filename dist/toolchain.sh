# shellcheck shell=bash disable=SC2154
# Provides a source checkout with a JDK and Maven: the installed ones if they are suitable, and otherwise those of
# dist/downloads.txt, in the user's cache. Sourced by dist/checkout.sh. See docs/guides/install.md for the variables.
#
# This runs before anything is installed, so it uses only Bash 3.2, curl, tar, and what both Linux and macOS provide.

tools=${XDG_CACHE_HOME:-}
[[ $tools == /* ]] || tools=~/.cache
tools=$tools/elanus/tools

say() { echo "elanus: $1" >&2; }
has() { command -v "$1" >/dev/null; }

# Locks the file that is open as descriptor 9, and prints the message $1 if it has to wait. The kernel releases the lock
# when the last process closes the file, so a killed holder leaves no stale lock. macOS has no flock command.
lock() {
  if has flock; then
    flock -n 9 || { say "$1"; flock 9; }
  elif has perl; then
    perl -MFcntl=:flock -e 'flock(STDOUT, LOCK_EX | LOCK_NB) or warn("elanus: $ARGV[0]\n") && flock(STDOUT, LOCK_EX) or exit 1' "$1" >&9
  else
    fail "flock or perl is required to lock the build; install util-linux"
  fi || fail "cannot lock a file; the checkout and $tools must be on file systems that support locks"
}

platform() {
  local system machine
  system=$(uname -s | tr '[:upper:]' '[:lower:]')
  machine=$(uname -m)
  # A shell under Rosetta reports x86_64.
  if [ "$machine" = arm64 ] || { [ "$system" = darwin ] && [ "$(sysctl -n hw.optional.arm64 2>/dev/null)" = 1 ]; }; then machine=aarch64; fi
  if [[ $(ldd --version 2>&1) == musl* ]]; then system=linux-musl; fi
  echo "$system-$machine"
}

# Prints the command that installs the tool $1 with this system's package manager. Where that has no suitable version, as
# in Debian 12, it is the command of SDKMAN!.
install_command() {
  local for_jdk="sdk install java 25-tem    (see https://sdkman.io/install)" for_maven="sdk install maven    (see https://sdkman.io/install)"
  if [[ $(platform) == darwin-* ]]; then
    for_jdk="brew install --cask temurin@25" for_maven="brew install maven"
  elif has apt-get; then
    grep -qsE 'CODENAME=(buster|bullseye|bookworm|bionic|focal)$' /etc/os-release || for_jdk="sudo apt-get install openjdk-25-jdk-headless"
  elif has dnf; then
    for_jdk="sudo dnf install java-25-openjdk-devel"
  elif has zypper; then
    for_jdk="sudo zypper install java-25-openjdk-devel"
  elif has pacman; then
    for_jdk="sudo pacman -S jdk25-openjdk" for_maven="sudo pacman -S maven"
  fi
  if [ "$1" = jdk ]; then echo "$for_jdk"; else echo "$for_maven"; fi
}

# Reads the line of the tool $1 in dist/downloads.txt into `tool`, `digest` and `addresses`, and sets the file name
# `archive` and the `directory` that it is unpacked to. Returns 1 if there is none for this platform.
read_pin() {
  local target current
  current=$(platform)
  while read -r tool target digest addresses; do
    if [ "$tool" = "$1" ] && { [ "$target" = any ] || [ "$target" = "$current" ]; }; then
      archive=${addresses##*/}
      directory=$tools/${archive%.tar.gz}
      return 0
    fi
  done <"$home/dist/downloads.txt"
  return 1
}

fail_download() {
  local installed="Install Maven with:" mirror="a directory, and set ELANUS_DOWNLOAD_MIRROR to the path or URL of that directory"
  [ "$tool" != jdk ] || installed="Set ELANUS_JAVA_HOME to a JDK 25 or newer, or install one with:"
  [ -z "${ELANUS_DOWNLOAD_MIRROR:-}" ] || mirror="the directory in ELANUS_DOWNLOAD_MIRROR"
  fail "$1
$installed
    $(install_command "$tool")
or put the following file into $mirror:
    ${addresses##* }
See docs/guides/install.md for everything that a build without internet access needs."
}

# Downloads the pinned archive to the file $1 from the first address that has the right bytes.
fetch_archive() {
  local mirror=${ELANUS_DOWNLOAD_MIRROR:-} bits=$((${#digest} * 4)) progress=--silent sources address actual
  if [ -n "$mirror" ]; then sources=("${mirror%/}/$archive"); else read -ra sources <<<"$addresses"; fi
  if [ -t 2 ]; then progress=--progress-bar; fi
  for address in "${sources[@]}"; do
    say "  from ${address/:\/\/*@/://}" # Without the credentials of a mirror.
    if [[ $address == *://* ]]; then
      has curl || fail_download "curl, which would download it, is not installed either"
      curl --fail --location "$progress" --show-error --connect-timeout 20 --speed-limit 1000 --speed-time 60 --retry 1 \
        --output "$1" --url "$address" || continue
    else
      cp -- "$address" "$1" || continue
    fi
    if has "sha${bits}sum"; then actual=$("sha${bits}sum" <"$1"); else actual=$(shasum -a "$bits" <"$1"); fi
    if [ "${actual%% *}" = "$digest" ]; then return 0; fi
    say "discarded the download, because its SHA-$bits is ${actual%% *} instead of $digest, which dist/downloads.txt requires"
  done
  fail_download "the download failed"
}

# Downloads, verifies and unpacks the archive that read_pin has selected, unless the function $2 finds it in the cache.
# $1 describes the requirement. The directory appears by a rename, so it is either complete or absent.
download() (
  case ${ELANUS_NO_DOWNLOAD:-0} in
    0 | false) ;;
    *) fail "$1 is not installed, and ELANUS_NO_DOWNLOAD is set. Install it with:"$'\n'"    $(install_command "$tool")" ;;
  esac
  umask 022 # Nobody else may replace the programs.
  { mkdir -p "$tools" && [ -w "$tools" ]; } || fail "cannot write to $tools; set XDG_CACHE_HOME to a writable directory"
  exec 9>"$tools/lock"
  lock "waiting for another download to finish"
  if "$2"; then exit 0; fi

  say "$1 is not installed; downloading it once into $tools (ELANUS_NO_DOWNLOAD=1 prevents this)"
  partial=$tools/partial
  trap 'rm -rf "$partial"' EXIT
  rm -rf "$partial" # Left by a process that was killed.
  mkdir -p "$partial/files"
  fetch_archive "$partial/archive"
  (cd "$partial/files" && tar -xzf ../archive --strip-components=1 --no-same-owner) ||
    fail "cannot unpack $archive in $tools; it needs tar, gzip and 500 MB of free space"
  sync # Otherwise a power failure could leave the renamed directory with empty files.
  rm -rf "$directory"
  mv "$partial/files" "$directory"
  "$2" || fail "cannot run the programs in $directory; if it is mounted noexec, set XDG_CACHE_HOME to another directory"
  say "verified and unpacked $archive"
)

# Unlike a JDK of the system, a downloaded one does not know the certificate authorities that were added to the system,
# such as that of a company's proxy. This gives it those that curl trusts.
trust_system_certificates() {
  local store=$jdk/lib/security/jssecacerts bundle checksum
  for bundle in "${CURL_CA_BUNDLE:-}" "${SSL_CERT_FILE:-}" /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt \
      /etc/ssl/ca-bundle.pem /etc/ssl/cert.pem; do
    if [ -f "$bundle" ] && [ -r "$bundle" ] && [ -w "${store%/*}" ]; then
      checksum=$(cksum <"$bundle")
      if [ -f "$store.cksum" ] && [ "$(<"$store.cksum")" = "$checksum" ]; then return; fi
      (
        umask 022 # Nobody else may add a certificate authority.
        use_unicode_locale
        if "$jdk/bin/java" "$home/dist/TrustStore.java" <"$bundle" >&2; then echo "$checksum" >"$store.cksum"; fi
      )
      return
    fi
  done
}

# In the C locale, the JVM cannot open files whose names are not ASCII.
use_unicode_locale() { if [ "$(locale charmap 2>/dev/null)" = ANSI_X3.4-1968 ]; then export LC_ALL=C.UTF-8; fi; }

has_cached_jdk() { use_jdk "$directory" || use_jdk "$directory/Contents/Home"; }
has_cached_maven() { [ -x "$directory/bin/mvn" ]; }

# Sets `jdk`. Prefers an installed JDK 25, then one that was downloaded earlier, then a newer installed one.
provide_jdk() {
  local tool digest addresses archive directory
  if find_preferred_jdk; then
    : # Can be the downloaded one too, if a script has exported it as JAVA_HOME.
  elif ! read_pin jdk; then
    find_newer_jdk || fail "JDK 25 is not installed, and there is no download for $(platform).
Elanus runs on Linux with glibc and on macOS, on x86-64 and 64-bit ARM. On Windows, run it in WSL."
  elif ! has_cached_jdk && ! find_newer_jdk; then
    download "JDK 25" has_cached_jdk
    has_cached_jdk
  fi
  if [[ $jdk == "$tools"/* ]]; then trust_system_certificates; fi
}

is_supported_maven() {
  [[ $(JAVA_HOME=$jdk "$1" --batch-mode --version 2>/dev/null) =~ Apache\ Maven\ ([0-9]+)\.([0-9]+)\.([0-9]+) ]] &&
    ((BASH_REMATCH[1] * 10000 + BASH_REMATCH[2] * 100 + BASH_REMATCH[3] >= 31000))
}

# Sets `maven` to the path of its program. Needs `jdk`.
provide_maven() {
  local tool digest addresses archive directory
  if maven=$(command -v mvn) && (use_unicode_locale; is_supported_maven "$maven"); then return; fi
  read_pin maven
  has_cached_maven || download "Maven 3.10 or newer" has_cached_maven
  maven=$directory/bin/mvn
}

exec_maven() {
  use_unicode_locale
  JAVA_HOME=$jdk MAVEN_OPTS=${MAVEN_OPTS:--XX:+UseSerialGC -Xms1g} exec "$maven" "$@"
}
