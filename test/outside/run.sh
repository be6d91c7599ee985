#!/usr/bin/env bash
# Builds and runs the Java example as an external project with an empty local Maven repository. It must work with its
# dependencies in either order. Without the BOM it must fail with a message that explains the fix.
# Arguments are passed to the Elanus build: -Dmaven.main.skip -Dprotoc.skip reuses classes that are already compiled.
set -euo pipefail
home=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

outside() { mvn -B -q -Dmaven.repo.local="$work/m2" "$@"; }
fail() { echo "outside: $1" >&2; cat "$work/out.txt" >&2; exit 1; }
example() { outside -f "$work/examples/java" compile exec:exec >"$work/out.txt" 2>&1; }
has_expected_hits() { grep -q helicopter "$work/out.txt" && grep -q claustrophobia "$work/out.txt"; }

(cd "$home" && outside -T1 -Dfast -Dmaven.test.skip "$@" -pl server -am install)
cp -r "$home/examples" "$work/examples"
pom=$work/examples/java/pom.xml

example && has_expected_hits || fail "the example failed"

python3 - "$pom" <<'PY'
import re, sys
text = open(sys.argv[1]).read()
head, body = text.split("</dependencyManagement>")
server, sdk = re.findall(r"    <dependency>.*?</dependency>\n", body, re.S)[:2]
body = body.replace(server + sdk, sdk + server)
open(sys.argv[1], "w").write(head + "</dependencyManagement>" + body)
PY
example && has_expected_hits || fail "the example failed with the SDK declared before Elanus"

python3 - "$pom" <<'PY'
import re, sys
text = open(sys.argv[1]).read()
text = re.sub(r"<dependencyManagement>.*?</dependencyManagement>", "", text, flags=re.S)
text = text.replace("<artifactId>elanus-server</artifactId>", "<artifactId>elanus-server</artifactId><version>0.1.0-SNAPSHOT</version>")
open(sys.argv[1], "w").write(text)
PY
if example; then fail "an older protobuf was accepted"; fi
grep -q "import io.elanus:elanus-bom" "$work/out.txt" || fail "the error for an older protobuf does not mention the BOM"
echo "outside: the example works in both dependency orders; an older protobuf is rejected"
