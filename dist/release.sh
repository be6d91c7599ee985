#!/usr/bin/env bash
# Makes a release for this platform in dist/target/release; CONTRIBUTING.md lists its files. Needs Python 3.15 or newer.
#   --quick         omits the Maven artifacts that need JDK 25, whose Javadoc takes minutes
#   --archive-only  omits the wheels and all Maven artifacts
#   --core-wheel    makes only the core wheel, for dist/build_backend.py
# They reuse the existing build if it is current. The last line of the output is the path of the archive, or of that wheel.
set -euo pipefail
unset CDPATH
cd "$(dirname "$0")/.."
say() { echo "release: $1" >&2; }
case "$*" in
  '' | --quick | --archive-only | --core-wheel) ;;
  *) say "usage: dist/release.sh [--quick | --archive-only | --core-wheel]"; exit 2 ;;
esac

bin/elanus version >&2 # Builds the server if necessary.
JAVA_HOME=$(bin/elanus java-home)
export JAVA_HOME
out=$PWD/dist/target/release
rm -rf "$out"
mkdir -p "$out"
maven() { ./mvnw -B -q -Dmaven.test.skip "$@" >&2; }

if [ $# = 0 ]; then
  say "Maven artifacts"
  maven -Prelease -pl '!test/testkit,!test/sim,!test/it,!test/bench' -Dmaven.install.skip \
    -DaltDeploymentRepository="release::file://$out/maven" deploy
elif [ "$1" = --quick ]; then
  maven -pl embedded/process -am package
fi

say "third-party licenses"
maven -T1 -pl dist -am -Dmaven.main.skip -Dprotoc.skip -Dmaven.resources.skip compile \
  org.codehaus.mojo:license-maven-plugin:2.7.1:aggregate-add-third-party -Dlicense.force -Dlicense.failOnMissing \
  -Dlicense.excludedGroups='^io\.elanus$' -Dlicense.excludedScopes=test,provided,system -Dlicense.outputDirectory="$PWD/dist/target"

exec python3 dist/package.py "$@"
