# shellcheck shell=bash disable=SC2154
# The part of bin/elanus that only a source checkout needs; releases do not contain it. Builds the server if its sources
# have changed, and trains its AOT cache. bin/elanus sources this file, and provides `home`, `fail` and the search for a
# JDK. Sets `app` and `jdk`.
source "$home/dist/toolchain.sh"
app=$home/dist/target/elanus
stamp=$app/lib/.complete
training_stamp=$app/aot/.attempted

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

# Makes a signal to the launcher end its background job too, which would otherwise keep the build locked. Bash
# runs no trap while a command is in the foreground.
forward_signals() { trap 'kill $(jobs -p) 2>/dev/null || true; wait; exit 130' HUP INT TERM; }

# Builds the server without its tests. Shows the current module if stderr is a terminal.
build() {
  local log=$home/dist/target/build.log pending=$home/dist/target/sources.pending step pid
  provide_maven
  if [ -f "$stamp" ]; then step="sources changed, rebuilding"; else step="first use, downloading libraries and building"; fi
  say "$step (a few minutes; log: $log)"
  # Recorded before the build, so that an edit during the build triggers another one.
  source_checksum >"$pending"
  forward_signals
  (cd "$home" && exec_maven -B -Dmaven.test.skip -pl dist -am package) >"$log" 2>&1 &
  pid=$!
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
  trap - HUP INT TERM
  mv "$pending" "$stamp"
}

# Returns whether the command $1 should train the AOT cache first. A build deletes the cache. Another JDK cannot use it,
# but only a server replaces it then, so that a client in another environment does not take it from the server.
needs_training() {
  [ -w "$app" ] || return 1
  case $1 in
    train) return 1 ;;
    standalone | cluster | node) [ ! -f "$training_stamp" ] || [ "$(<"$training_stamp")" != "$(<"$jdk/release")" ] ;;
    *) [ ! -f "$training_stamp" ] ;;
  esac
}

# A failure is not fatal, and is not retried until the next build: the server only starts and warms up more slowly.
train() {
  local log=$home/dist/target/training.log
  say "training the JVM's startup cache (under a minute, or longer on a busy machine; log: $log)"
  forward_signals
  ELANUS_BUILDING=1 "$home/bin/elanus" train </dev/null >"$log" 2>&1 &
  wait $! || {
    case $? in 129 | 130 | 143) fail "the training was interrupted" ;; esac # SIGHUP, SIGINT or SIGTERM
    say "continuing without the startup cache, see $log"
  }
  trap - HUP INT TERM
  mkdir -p "$app/aot"
  cat "$jdk/release" >"$training_stamp"
}

# Serializes the commands that start together, such as a server and the tests, until descriptor 9 is closed.
lock_build() {
  { mkdir -p "$home/dist/target" && [ -w "$home/dist/target" ]; } || fail "cannot build, because $home/dist/target is not writable"
  exec 9>"$home/dist/target/build.lock"
  lock "waiting for another build or test run in this checkout to finish"
}

case ${1:-} in
  '' | help | --help | -h) [ $# -gt 1 ] || exec cat "$home/dist/src/main/resources/io/elanus/dist/help.txt" ;;
  source-checksum) source_checksum; exit ;; # Called by dist/pom.xml.
esac

provide_jdk

# These are for the scripts of the repository, and need no build.
case $1 in
  java-home) echo "$jdk"; exit ;;
  maven) provide_maven; exec_maven "${@:2}" ;;
  locked-maven) provide_maven; lock_build; ELANUS_BUILDING=1 exec_maven "${@:2}" 2>&1 ;; # Called by bin/run-tests.
esac

# ELANUS_BUILDING is set when the holder of the lock or a local cluster calls the launcher.
if [ -z "${ELANUS_BUILDING:-}" ] && { ! is_up_to_date || needs_training "$1"; }; then
  lock_build
  is_up_to_date || build
  if needs_training "$1"; then train; fi
  exec 9>&-
fi

# A local cluster downloads Kafka with Maven.
if [ "$1" = cluster ] && ! has mvn; then export ELANUS_MVN=${ELANUS_MVN:-$home/mvnw}; fi
