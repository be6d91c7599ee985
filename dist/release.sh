#!/usr/bin/env bash
# Makes a release in dist/target/release:
#   elanus-VERSION-OS-ARCH.tar.gz  the server and the command line with their own Java runtime, for this platform
#   maven/                         a Maven repository with the artifacts, their sources and their Javadoc
#   SHA256SUMS
# With --archive-only, it omits the Maven repository and reuses the existing build if that is current.
set -euo pipefail
home=$(cd "$(dirname "$0")/.." && pwd)
cd "$home"
say() { echo "release: $1" >&2; }
case "$*" in '' | --archive-only) ;; *) say "usage: dist/release.sh [--archive-only]"; exit 2 ;; esac

# What the server and its libraries use, and the tools for diagnosing a running server.
modules=java.base,java.compiler,java.desktop,java.instrument,java.logging,java.management,java.naming,java.net.http
modules+=,java.security.jgss,java.security.sasl,java.sql,java.xml,jdk.charsets,jdk.incubator.vector,jdk.jcmd,jdk.jfr
modules+=,jdk.management,jdk.naming.dns,jdk.net,jdk.security.auth,jdk.unsupported,jdk.zipfs

JAVA_HOME=$(bin/elanus java-home)
export JAVA_HOME
out=$home/dist/target/release
rm -rf "$out"
mkdir -p "$out"
maven() { mvn -B -q -Dfast -Dmaven.test.skip "$@"; }

if [ $# = 0 ]; then
  say "Maven artifacts"
  maven -Prelease -pl '!test/testkit,!test/sim,!test/it,!test/bench' -Dmaven.install.skip \
    -DaltDeploymentRepository="release::file://$out/maven" deploy
fi

version=$(sed -n 's|.*<version>\(.*\)</version>.*|\1|p' bom/pom.xml | sed -n 1p)
name=elanus-$version-$(uname -s | tr '[:upper:]' '[:lower:]')-$(uname -m)
stage=$out/$name
mkdir -p "$stage/bin"
cp -p bin/elanus "$stage/bin"
cp -Rp dist/target/elanus/lib deploy/monitoring LICENSE CHANGELOG.md "$stage"
rm "$stage/lib/.complete"

say "third-party notices"
# The multithreaded builder of Maven 3.8 hangs on an aggregating goal.
maven -T1 -b singlethreaded -pl dist -am -Dmaven.main.skip -Dprotoc.skip -Dmaven.resources.skip compile \
  org.codehaus.mojo:license-maven-plugin:2.7.1:aggregate-add-third-party -Dlicense.force -Dlicense.failOnMissing \
  -Dlicense.excludedGroups='^io\.elanus$' -Dlicense.excludedScopes=test,provided,system -Dlicense.outputDirectory="$out"
# The list covers every module, and so has versions that lost the dependency mediation.
{
  cat dist/NOTICE
  echo
  while read -r line; do
    [[ $line =~ \([^:\ ]+:([^:\ ]+):([^:\ ]+)\ -\  ]] || continue
    if [ -n "$(find "$stage/lib" -name "${BASH_REMATCH[1]}-${BASH_REMATCH[2]}*.jar")" ]; then echo "$line"; fi
  done <"$out/THIRD-PARTY.txt"
} >"$stage/NOTICE"
rm "$out/THIRD-PARTY.txt"

say "Java runtime"
"$JAVA_HOME/bin/jlink" --add-modules "$modules" --strip-java-debug-attributes --no-header-files --no-man-pages --output "$stage/runtime"
# The JDK's default class data archive, without which the launcher's own JVM takes several times as long.
"$stage/runtime/bin/java" -Xshare:dump >/dev/null

say "AOT cache"
ELANUS_JAVA_HOME=$stage/runtime "$stage/bin/elanus" train >"$home/dist/target/release-training.log" 2>&1 ||
  { say "the training run failed; see dist/target/release-training.log"; exit 1; }

say "archive"
chmod -R u+w,a+rX "$stage"
tar -C "$out" -czf "$stage.tar.gz" "$name"
rm -r "$stage"
cd "$out"
if command -v sha256sum >/dev/null; then sha256sum "$name.tar.gz"; else shasum -a 256 "$name.tar.gz"; fi >SHA256SUMS
echo "$stage.tar.gz"
