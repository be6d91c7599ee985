# shellcheck shell=bash
# The part of bin/elanus that only a source checkout needs; releases do not contain it. Builds the server if its
# sources have changed. bin/elanus sources this file, and provides `home`, `fail` and `find_jdk`. Sets `app` and `jdk`.
app=$home/dist/target/elanus
stamp=$app/lib/.complete

# Runs find with the given expression over the inputs of the server's build.
find_sources() (
  cd "$home"
  shopt -s nullglob
  local path inputs=()
  for path in pom.xml {*,*/*}/{pom.xml,src/main} wire/proto/*.proto; do
    case $path in test/* | examples/*) ;; *) inputs+=("$path") ;; esac
  done
  find "${inputs[@]}" "$@"
)

source_checksum() { find_sources -type f ! -name '.*' -exec cksum {} + | LC_ALL=C sort | cksum; }

# Compares timestamps first because that is cheaper. A deleted file changes the timestamp of its directory.
is_up_to_date() {
  [ -f "$stamp" ] && { [ -z "$(find_sources -newer "$stamp")" ] || [ "$(source_checksum)" = "$(<"$stamp")" ]; }
}

# Builds the server without tests or static analysis. Shows the current module if stderr is a terminal.
build() {
  local log=$home/dist/target/build.log pending=$home/dist/target/sources.pending step pid mvn=mvn
  command -v mvn >/dev/null || mvn=./mvnw
  if [ -f "$stamp" ]; then step="sources changed, rebuilding"; else step="first use, building"; fi
  echo "elanus: $step (a minute or two; log: $log)" >&2
  # Recorded before the build, so that an edit during the build triggers another one.
  source_checksum >"$pending"
  (cd "$home" && JAVA_HOME=$jdk MAVEN_OPTS=${MAVEN_OPTS:--XX:+UseParallelGC -Xms1g} \
    exec "$mvn" -B -Dmaven.test.skip -Dfast -pl dist -am package) >"$log" 2>&1 &
  pid=$!
  trap 'kill "$pid" 2>/dev/null; exit 130' INT TERM
  while [ -t 2 ] && kill -0 "$pid" 2>/dev/null; do
    step=$(sed -n 's/^\[INFO\] Building \(.*[^ ]\) [^ ]* *\[\(.*\)\]$/\2 \1/p' "$log" | tail -1)
    printf '\r\033[Kelanus: building %s' "$step" >&2
    sleep 0.5
  done
  if [ -t 2 ]; then printf '\r\033[K' >&2; fi
  if ! wait "$pid"; then
    grep -m 5 '^\[ERROR\]' "$log" >&2 || tail -n 5 "$log" >&2
    fail "build failed, see $log"
  fi
  trap - INT TERM
  mv "$pending" "$stamp"
}

# The lock serializes launchers that start together, such as the processes of a local cluster.
build_if_stale() {
  if is_up_to_date; then return; fi
  mkdir -p "$home/dist/target"
  {
    if command -v flock >/dev/null && ! flock -n 9; then
      echo "elanus: waiting for another build to finish" >&2
      flock 9
    fi
    is_up_to_date || build
  } 9>"$home/dist/target/build.lock"
}

case ${1:-} in
  '' | help | --help | -h) [ $# -gt 1 ] || exec cat "$home/dist/src/main/resources/io/elanus/dist/help.txt" ;;
  source-checksum) source_checksum; exit ;; # Called by dist/pom.xml.
esac

jdk=$(find_jdk)

# ELANUS_BUILDING is set when the build itself or a local cluster calls the launcher.
if [ -z "${ELANUS_BUILDING:-}" ]; then build_if_stale; fi

if [ "${1:-}" = java-home ]; then echo "$jdk"; exit; fi # Called by dist/release.sh, which also needs the build.
