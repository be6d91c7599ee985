#!/bin/sh
# Runs Maven on JDK 25 with the given arguments. Downloads either of them if it is not installed; see dist/toolchain.sh.
exec "$(dirname "$(readlink -f "$0")")/bin/elanus" maven "$@"
