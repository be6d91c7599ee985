#!/usr/bin/env bash
# Builds and runs external projects that embed Elanus, with an empty local Maven repository: the Java example, the tests
# in application/, and the Spring AI example on Spring Boot 3.5 and 4.
# Arguments are passed to the Elanus build: -Dmaven.main.skip -Dprotoc.skip reuses what is already packaged.
# OUTSIDE_REPOSITORY names a Maven repository to use instead, which saves the downloads of repeated runs.
set -euo pipefail
home=$(CDPATH='' cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

JAVA_HOME=$("$home/bin/elanus" java-home)
export JAVA_HOME

fail() { echo "outside: $1" >&2; cat "$work/out.txt" >&2; exit 1; }
outside() { "$home/mvnw" -B -q -Dmaven.repo.local="${OUTSIDE_REPOSITORY:-$work/m2}" "$@" >"$work/out.txt" 2>&1; }
printed() { grep -q "$1" "$work/out.txt"; }
notes() { (cd "$app" && "$JAVA_HOME/bin/java" -XX:TieredStopAtLevel=1 -jar target/notes-1.jar "$@") >"$work/out.txt" 2>&1; }
export MAVEN_OPTS="${MAVEN_OPTS:--XX:+UseSerialGC} -XX:TieredStopAtLevel=1"

if [[ $* == *-Dmaven.main.skip* ]]; then set -- "$@" -Dshade.skip -Dmaven.jar.forceCreation=false; fi
(cd "$home" && outside -T1 -Dmaven.test.skip "$@" -pl embedded/languages,embedded/spring-boot -am install) ||
  fail "the build failed"
cp -r "$home/examples" "$home/test/outside/application" "$work"

outside -f "$work/examples/java" compile exec:exec && printed helicopter && printed claustrophobia ||
  fail "the Java example failed"

MODELS=$home/test/testkit/src/main/resources/io/elanus/testkit/models PARQUET=$home/role/data/src/test/resources/parquet/layouts \
  outside -f "$work/application" test ||
  fail "the tests of the shaded artifacts failed"

for boot in 3.5.16 4.2.0; do
  app=$work/spring-$boot
  cp -r "$work/examples/spring-ai" "$app"
  sed -i "/<parent>/,/<\/parent>/s|<version>.*</version>|<version>$boot</version>|" "$app/pom.xml"
  outside -f "$app" -Dmaven.test.skip package || fail "the Spring AI example does not build on Spring Boot $boot"
  notes && printed "(v$boot)" && printed "Best match: the sea is deep" && [ -d "$app/elanus-data" ] ||
    fail "the Spring AI example failed on Spring Boot $boot"
done
rm -r "$app/elanus-data"
notes --elanus.directory= && printed "Best match: the sea is deep" && [ ! -e "$app/elanus-data" ] ||
  fail "the starter does not keep the data in memory by default"
! notes --elanus.settings.elanus.memory.budgetMb=much && printed "elanus.memory.budgetMb" ||
  fail "the starter did not pass a setting to the server"
! notes --elanus.enabled=false && printed "required a bean of type 'io.elanus.server.embedded.Elanus'" ||
  fail "the starter could not be disabled"
echo "outside: Elanus works with the Java SDK, LangChain4j, and Spring AI on Spring Boot 3.5 and 4 (${SECONDS} s)"
