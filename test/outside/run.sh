#!/usr/bin/env bash
# Builds and runs external projects that embed Elanus, with an empty local Maven repository: the Java example, the tests
# in application/, the projects of the Java guide, and the Spring AI example and the tests in spring/ on Spring Boot 3.5 and 4.
# Arguments are passed to the Elanus build: -Dmaven.main.skip -Dprotoc.skip reuses what is already packaged.
# OUTSIDE_REPOSITORY names a Maven repository to use instead, which saves the downloads of repeated runs.
set -euo pipefail
home=$(CDPATH='' cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

JAVA_HOME=$("$home/bin/elanus" java-home)
export JAVA_HOME

fail() { echo "outside: $1" >&2; cat "$work/out.txt" >&2; exit 1; }
build() { "$1" -B -ntp -Dmaven.repo.local="${OUTSIDE_REPOSITORY:-$work/m2}" "${@:2}" >"$work/out.txt" 2>&1; }
outside() { build "$home/mvnw" -q "$@"; }
printed() { grep -q "$1" "$work/out.txt"; }
notes() { (cd "$app" && "$JAVA_HOME/bin/java" -XX:TieredStopAtLevel=1 -jar target/notes-1.jar "$@") >"$work/out.txt" 2>&1; }
passed() { printed "Tests run: $1, Failures: 0, Errors: 0, Skipped: 0$"; }
export MAVEN_OPTS="${MAVEN_OPTS:--XX:+UseSerialGC} -XX:TieredStopAtLevel=1"

# Writes the first block in the language $2 of the Java guide's section $1 to the file $3.
save_block() {
  mkdir -p "$(dirname "$3")"
  awk -v heading="## $1" -v fence='```'"$2" '
    isInBlock && $0 == "```" { exit }
    isInBlock { print }
    /^## / { isInSection = $0 == heading }
    isInSection && $0 == fence { isInBlock = 1 }' "$home"/docs/guides/embedding-in-java.md >"$3"
}

if [[ $* == *-Dmaven.main.skip* ]]; then set -- "$@" -Dshade.skip -Dmaven.jar.forceCreation=false; fi
(cd "$home" && outside -T1 -Dmaven.test.skip "$@" -pl embedded/languages,embedded/spring-boot -am install) ||
  fail "the build failed"
cp -r "$home/examples" "$home/test/outside/application" "$home/test/outside/spring" "$work"

outside -f "$work/examples/java" compile exec:exec && printed helicopter && printed claustrophobia ||
  fail "the Java example failed"

MODELS=$home/test/testkit/src/main/resources/io/elanus/testkit/models PARQUET=$home/common/ingest/src/test/resources/parquet/layouts \
  outside -f "$work/application" test ||
  fail "the tests of the shaded artifacts failed"

sources=src/main/java/io/elanus/examples/spring
app=$work/guide-junit
save_block "Use it in JUnit tests" xml "$app/pom.xml"
save_block "Use it in JUnit tests" java "$app/src/test/java/NotesTest.java"
(cd "$app" && build mvn test) && passed 1 || fail "the guide's test did not pass"

app=$work/guide-spring
save_block "Use it with Spring AI" xml "$app/pom.xml"
save_block "Use it with Spring AI" java "$app/$sources/NotesApplication.java"
cp "$work/examples/spring-ai/$sources/WordCountModel.java" "$app/$sources"
(cd "$app" && build mvn spring-boot:run) && printed "Best match: the sea is deep" && [ -d "$app/elanus-data" ] ||
  fail "the guide's Spring AI application failed"

mkdir -p "$work/spring/$sources"
cp "$work/examples/spring-ai/$sources/WordCountModel.java" "$work/spring/$sources"
for boot in 3.5.16 4.2.1; do
  build "$home/mvnw" -f "$work/spring" -Dboot.version="$boot" test && passed '[1-9][0-9]' && passed 1 ||
    fail "the tests of the starter failed on Spring Boot $boot"

  app=$work/spring-$boot
  cp -r "$work/examples/spring-ai" "$app"
  sed -i "/<parent>/,/<\/parent>/s|<version>.*</version>|<version>$boot</version>|" "$app/pom.xml"
  outside -f "$app" -Dmaven.test.skip package || fail "the Spring AI example does not build on Spring Boot $boot"
  notes && printed "(v$boot)" && printed "Best match: the sea is deep" && [ -d "$app/elanus-data" ] ||
    fail "the Spring AI example failed on Spring Boot $boot"
done
rm -r "$app/elanus-data"
notes --elanus.directory= && printed "Best match: the sea is deep" && [ ! -e "$app/elanus-data" ] ||
  fail "the starter does not keep the data in memory if the directory is empty"
! notes --elanus.settings.elanus.memory.budgetMb=much && printed "elanus.memory.budgetMb" ||
  fail "the starter did not pass a setting to the server"
echo "outside: Elanus works with the Java SDK, LangChain4j, and Spring AI on Spring Boot 3.5 and 4 (${SECONDS} s)"
