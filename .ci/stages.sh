# shellcheck shell=bash disable=SC2154
# The stages of .ci/run. Each runs in a subshell, and depends on no other. The line that starts with ## is its help text.

# Builds the server and trains its AOT cache if necessary, so that no test has to wait for that.
prepare_server() {
  install_services
  bin/elanus version
}

run_python() {
  install_python "pymilvus-$1"
  "$work/pymilvus-$1/bin/python" "${@:2}"
}

# The server is built, so the launcher need not look for changed sources at each of a thousand starts.
run_pytest() { ELANUS_BUILDING=1 run_python "$1" -m pytest -q --durations=20 "${@:2}"; }

# Few processes of the tests live long enough for the optimizing compiler to pay off, and the quick one pays off only
# for the hottest methods. Tests whose results depend on the SIMD kernels remove these options.
use_quick_compiler() { export JAVA_OPTS='-XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=8'; }

use_lowest_priority() { renice -n 19 -p "$BASHPID" >/dev/null; }

# Runs Maven with the arguments after the first, which names the log.
run_java_tests() {
  local log=$work/logs/$1-maven.log code=0
  ./mvnw "${maven_options[@]}" "${@:2}" >"$log" 2>&1 || { code=$?; tail -n 60 "$log"; }
  python3 .ci/maven_report.py "$log"
  return "$code"
}

# Lists the test classes with the tag $1 for -Dtest, which saves a JVM for each module that has none.
classes_tagged() { git grep -l --untracked "^ *@Tag(\"$1\")" -- '*.java' | sed 's|.*/||' | paste -sd , -; }

# Keeps Maven from touching what the stage `java` has built, which other stages may be using. It would compile everything
# again, because the phase `test` depends on the modules' directories, and `verify` on their jars.
reuse_java_build() {
  if grep -q '^java  *passed' "$results"; then
    maven_options+=(-Dmaven.main.skip -Dprotoc.skip -Dmaven.resources.skip -Dmaven.compiler.useIncrementalCompilation=false)
  fi
}

# Starts an empty standalone server on the default ports, with the given options.
start_server() {
  export URI=http://127.0.0.1:19530
  rm -rf "$work/data"
  : >"$work/logs/server.log"
  bin/elanus standalone --data "$work/data" "$@" >>"$work/logs/server.log" 2>&1 &
  server=$!
  trap 'kill "$server" 2>/dev/null; wait' EXIT
  local deadline=$((SECONDS + 1200)) # The first start includes a build.
  until grep -q "elanus ready" "$work/logs/server.log"; do
    { kill -0 "$server" && ((SECONDS < deadline)); } || fail "$(cat "$work/logs/server.log")"
    sleep 0.2
  done
}

stop_server() {
  local code=0
  trap - EXIT
  kill "$server"
  wait "$server" || code=$?
  [ "$code" = 0 ] || [ "$code" = 143 ] || fail "the server stopped with $code"
}

## The README's test command, without any preparation
stage_readme() {
  grep -qx bin/run-tests README.md || fail "the README has another test command"
  unset JAVA_HOME
  touch "$work/readme-started"
  bin/run-tests
}

## The README's start command, its AOT cache, and a search with curl
stage_start() {
  unset JAVA_HOME
  JAVA_OPTS=-Xlog:class+load:file=target/ci/logs/classes.log::filecount=0 start_server
  examples/curl/quickstart.sh "$URI" | grep helicopter
  stop_server
  grep "io.elanus.dist.Main source: shared objects file" "$work/logs/classes.log" ||
    fail "the server did not use its AOT cache: $(cat dist/target/training.log)"
  ! grep org.bouncycastle "$work/logs/classes.log" || fail "a server without TLS has spent time on verifying a signed jar"
}

## The services and clients of all stages, so that parallel ones need not install them
stage_install() {
  local pid pids=()
  # The downloads overlap with the compilation of the S3 server.
  install_debian_packages &
  pids+=($!)
  install_s3_server &
  pids+=($!)
  { install_validators; install_oxlint; install_model; } &
  pids+=($!)
  install_python checks pymilvus-2 pymilvus-3 milvus-cli
  for pid in "${pids[@]}"; do wait "$pid"; done
}

## Lint of Python, JavaScript and scripts; Python types; links in the pages, workflows, Java format and size limits
stage_lint() {
  use_lowest_priority
  install_validators
  install_oxlint
  install_python checks
  "$work/checks/bin/ruff" check --no-cache
  "$work/checks/bin/ty" check
  "$work/oxlint/node_modules/.bin/oxlint" -c config/oxlint.jsonc --ignore-pattern '**/console/lib/' # Third-party libraries.
  .ci/check-scripts
  "$work/checks/bin/python" test/docs/check_pages.py
  actionlint .github/workflows/*.yml
  diff <(compgen -A function stage_ | sed 's/^stage_//' | sort) <(.ci/run --long --list | sort) ||
    fail "run_all in .ci/run must name each stage once; otherwise neither a complete run nor a job of the workflow runs it"
  ./mvnw -B -q -Panalysis -pl '!bom' spotless:check checkstyle:check@sizes
}

## Compiler warnings, doclint, Error Prone, NullAway, forbidden APIs and banned dependencies
stage_analysis() {
  local log=$work/logs/analysis-maven.log
  use_lowest_priority
  # In a copy, because only what is compiled is analyzed, and because running tests use the classes of this checkout.
  copy=$(mktemp -d)
  trap 'rm -rf "$copy"' EXIT
  git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$copy"
  cd "$copy"
  "$(bin/elanus java-home)/bin/javac" -d target/loader .ci/SharedPluginLoader.java
  # One module at a time, because the compilations share Error Prone's caches.
  MAVEN_OPTS="${MAVEN_OPTS:--XX:+UseSerialGC -Xms1g} -Xbootclasspath/a:target/loader" \
    ./mvnw -B -ntp -T1 -Panalysis test-compile >"$log" 2>&1 || fail "$(grep -E '^\[(ERROR|WARNING)\]' "$log" || tail "$log")"

  # Depending on how Maven calls javac, doclint passes over broken references without a warning.
  rm -r base/src/main/java/*
  printf '/// See [Missing].\nclass Canary {}\n' >base/src/main/java/Canary.java
  [[ $(./mvnw -B -Panalysis -pl base compile 2>&1) == *'reference not found'* ]] || fail "doclint has accepted a broken reference"
}

## The Java tests at their full size, with the mutations; shading
stage_java() {
  local tags='!deadline & !compute & !long'
  prepare_server
  if [ -n "$LONG" ]; then
    tags='!deadline & !compute & !cloud'
  elif grep -q '^readme  *passed' "$results"; then
    python3 .ci/passed_tests.py "$work/readme-started" >"$work/passed-tests.txt"
    maven_options+=(-D{surefire,failsafe}.excludesFile="$work/passed-tests.txt")
  fi
  run_java_tests java -Dtest.tags="$tags" --fail-at-end verify
}

## The simulations and the slowest recall tests, which wait for nothing but the processor
stage_compute() {
  local tags=compute
  [ -n "$LONG" ] || tags='compute & !long'
  use_lowest_priority
  reuse_java_build
  run_java_tests compute -pl engine/index,test/sim -am -Dtest.tags="$tags" -Dtest="$(classes_tagged compute)" test
}

## pymilvus, milvus-cli, LangChain4j, Spring AI and the Node.js SDK
stage_clients() {
  prepare_server
  install_model
  export IMPORT_FOLDER=$work/import MODEL=MiniLM
  rm -rf "$IMPORT_FOLDER"
  mkdir "$IMPORT_FOLDER"
  start_server --set 'elanus.model.allowedEndpoints=http://127.0.0.1:*' \
    --set elanus.import.folder="$IMPORT_FOLDER" --set elanus.model.folder="$work/models"

  for version in 2 3; do
    say "pymilvus $version"
    run_python "$version" examples/python/quickstart.py "$URI" >"$work/logs/quickstart.log"
    grep helicopter "$work/logs/quickstart.log"
    grep claustrophobia "$work/logs/quickstart.log"
    # The stage `commands` uses pymilvus 2 in every run.
    if [ -n "$LONG" ] || [ "$version" = 3 ]; then run_pytest "$version" test/clients/python; fi
  done

  say "milvus-cli"
  install_python milvus-cli
  PATH=$work/milvus-cli/bin:$PATH python -m pytest -q test/clients/cli

  say "LangChain4j and Spring AI"
  mvn -B -q -f test/clients/java/pom.xml test

  say "Node.js SDK"
  need npm
  cp -r test/clients/node "$work"
  (cd "$work/node" && npm ci --loglevel=error --no-audit --no-fund && node smoke.mjs 127.0.0.1:19530)
  stop_server
}

## The examples in the README and the guides
stage_examples() {
  prepare_server
  [ -n "$LONG" ] || export JAVA_OPTS=-XX:CompileThresholdScaling=8 # The pages show the scores of the SIMD kernels, so C2 stays on.
  run_python 3 test/docs/run_examples.py
}

## The command line, the web console and monitoring
stage_commands() {
  prepare_server
  install_model
  export MODELS=$work/models
  [ -n "$LONG" ] || use_quick_compiler # The large imports are compute-bound.
  run_pytest 2 -m 'not deadline' test/e2e --ignore=test/e2e/test_release.py
}

## Exports, safe writes, schema changes and features in combination; the harness and the deployment files
stage_features() {
  prepare_server
  install_validators
  if [ -n "$LONG" ]; then install_model; export MODELS=$work/models; else use_quick_compiler; fi
  run_pytest 3 -m 'not deadline' test/harness test/deploy test/features
}

## Backups, recovery and replication
stage_operations() {
  prepare_server
  use_quick_compiler
  run_pytest 3 -m 'not deadline' test/operations test/cluster --ignore=test/operations/test_alerts.py
}

## The alert rules, and in a long run the faults behind them
stage_alerts() {
  prepare_server
  use_quick_compiler
  run_pytest 3 -m 'not deadline' test/operations/test_alerts.py
}

## The Java and Python tests that depend on real deadlines, one at a time
stage_deadlines() {
  local tags=deadline
  prepare_server
  [ -n "$LONG" ] || tags='deadline & !long'
  reuse_java_build
  run_java_tests deadlines -T1 -DforkCount=1 -Dtest.tags="$tags" -Dtest="$(classes_tagged deadline)" test
  use_quick_compiler
  if [ -n "$LONG" ]; then install_kafka; fi # For the alerts of a cluster.
  run_pytest 3 -m deadline test/cluster test/features test/operations
  if [ -n "$LONG" ]; then
    install_python milvus
    MILVUS_SERVER=$work/milvus/bin/milvus-server run_pytest 2 -m deadline test/e2e
  fi
}

## Long: the recall of LangChain, LlamaIndex, Haystack, Spring AI and LangChain4j, connected as in the guide
stage_connectors() {
  prepare_server
  install_python connectors-2 connectors-3
  "$work/connectors-2/bin/python" -m pytest -q test/connectors/test_pymilvus_2.py
  "$work/connectors-3/bin/python" -m pytest -q test/connectors/test_pymilvus_3.py test/connectors/test_java.py
}

## Long: a rolling upgrade to a cluster version that only tests have, and a rollback; the data of earlier builds
stage_upgrade() {
  prepare_server
  install_kafka
  run_python 3 test/scripts/rolling_restart.py --seed "${SEED:-1}" --upgrade
  use_quick_compiler
  run_python 3 test/scripts/old_builds.py
}

## Long: clusters under load with lost responses, sick processes and outages
stage_faults() {
  local seed=${SEED:-1}
  prepare_server
  install_kafka
  run_python 3 test/scripts/lost_responses.py --seed "$seed" --writes 15000
  run_python 3 test/scripts/matrix.py --seed "$seed" --seconds 20 \
    coordinator-both-roles streamingnode-to-kafka streamingnode-blocked-sequencer querynode-from-streamingnode proxy-to-streamingnode
  run_python 3 test/scripts/outages.py --seed "$seed" --seconds 20 etcd-killed
  run_python 3 test/scripts/nodes.py --seed "$seed" --limit 15 kill-leader stop-other both_s3-leader stop-etcd
  run_python 3 test/scripts/lost_metadata.py --seed "$seed" --rounds 4
  run_python 3 test/scripts/lost_metadata.py --seed "$seed" --rounds 1 --set mq.type=kafka
}

## Long: the contracts and a cluster on the emulators of Azure Blob Storage and Google Cloud Storage
stage_clouds() {
  prepare_server
  install_cloud_emulators
  run_java_tests clouds -pl adapter/cloud -am -Dtest=AzuriteTest,FakeGcsServerTest test
  use_quick_compiler
  for cloud in azure gcpnative; do run_python 3 test/scripts/clouds.py "$cloud" --seed "${SEED:-1}"; done
}

## Long, or if the packaging differs from commit $CI_BASE: external projects that embed the shaded artifacts
stage_outside() {
  ./mvnw -B -q -Dmaven.test.skip -pl embedded/languages,embedded/spring-boot -am package
  test/outside/run.sh -Dmaven.main.skip -Dprotoc.skip
}

## Long, or if the packaging differs from commit $CI_BASE: the wheels, the archive and the Java 17 artifact
stage_release() {
  install_services
  dist/release.sh --quick
  RELEASE=$PWD/dist/target/release run_pytest 2 test/e2e/test_release.py
}
