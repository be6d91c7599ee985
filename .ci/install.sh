# shellcheck shell=bash disable=SC2154
# Installs what the stages of .ci/run need, unless it is installed. Debian packages go into the system, Kafka into the
# user's cache, and everything else into target/ci, where later runs find it.
# Needs Python 3.15, Node.js 26, Go 1.27, micromamba, curl and OpenSSL.

need() { command -v "$1" >/dev/null || fail "$1 is missing: ${2:-install it}"; }

prepare_environment() {
  # Debian installs haproxy and nft in /usr/sbin, which only root has on its path.
  export PATH=$PATH:/usr/sbin:$work/bin:$work/conda/bin
  unset PYTHONDONTWRITEBYTECODE # Each Python process would compile pandas and pymilvus again.
}

install_services() {
  install_debian_packages
  install_s3_server
}

install_debian_packages() {
  local packages=() sudo=
  need openssl
  command -v "${ELANUS_ETCD:-etcd}" >/dev/null || packages+=(etcd-server)
  command -v "${ELANUS_ETCDCTL:-etcdctl}" >/dev/null || packages+=(etcd-client)
  command -v haproxy >/dev/null || packages+=(haproxy)
  { command -v ip && command -v nft; } >/dev/null || packages+=(iproute2 nftables)
  compgen -G "/usr/lib/*/faketime/libfaketimeMT.so.1" >/dev/null || packages+=(libfaketime)
  [ -n "${JAVA_17_HOME:-}" ] || compgen -G "/usr/lib/jvm/*17*/bin/javac" >/dev/null || packages+=(openjdk-17-jdk-headless)
  command -v mvn >/dev/null || packages+=(maven) # For the projects that are built as their users would, without ./mvnw.
  command -v jq >/dev/null || packages+=(jq)
  command -v promtool >/dev/null || packages+=(prometheus)
  command -v chromium-headless-shell >/dev/null || packages+=(chromium-headless-shell)
  if [ ${#packages[@]} != 0 ]; then
    need apt-get "install ${packages[*]} another way"
    [ "$EUID" = 0 ] || sudo="sudo -n"
    $sudo apt-get update -qq || fail "cannot install packages; run: sudo apt-get install ${packages[*]}"
    $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${packages[@]}" >/dev/null
  fi
}

install_s3_server() {
  if ! command -v "${ELANUS_VERSITYGW:-versitygw}" >/dev/null; then
    need go "install it, or versitygw another way"
    # Go caches the compilation, so only the first run on a machine is slow.
    # Fewer garbage collections in the compiler, no inlining and no debug symbols shorten it.
    GOGC=400 GOBIN=$work/bin go install -gcflags='all=-l -dwarf=false' -ldflags='-s -w' github.com/versity/versitygw/cmd/versitygw@v1.12.0
  fi
}

install_cloud_emulators() {
  export PATH=$PATH:$work/azurite/node_modules/.bin
  if ! command -v azurite-blob >/dev/null; then
    need npm "install it, or Azurite another way"
    npm install --prefix "$work/azurite" --loglevel=error --no-audit --no-fund --ignore-scripts azurite@3.38.0
  fi
  if ! command -v fake-gcs-server >/dev/null; then
    need go "install it, or fake-gcs-server another way"
    GOGC=400 GOBIN=$work/bin go install -gcflags='all=-l -dwarf=false' -ldflags='-s -w' github.com/fsouza/fake-gcs-server@v1.56.1
  fi
}

# Downloads the broker's jars into the cache in which the harness looks for them, as the first `elanus cluster` does.
install_kafka() {
  local version download cache=${XDG_CACHE_HOME:-$HOME/.cache}/elanus
  version=$(sed -n 's|.*<kafka.version>\(.*\)</kafka.version>.*|\1|p' pom.xml)
  if [ -n "${ELANUS_KAFKA_LIBS:-}" ] || [ -d "$cache/kafka-$version" ]; then return; fi
  mkdir -p "$cache"
  download=$(mktemp -d "$cache/download.XXXXXX")
  cp dist/src/main/resources/io/elanus/dist/local/kafka-pom.xml "$download/pom.xml"
  ./mvnw -B -q -f "$download/pom.xml" -Dkafka.version="$version" -DoutputDirectory="$download/jars" dependency:copy-dependencies
  # The cache never has only some of the jars. A local cluster may have downloaded them meanwhile.
  mv -T "$download/jars" "$cache/kafka-$version" 2>/dev/null || [ -d "$cache/kafka-$version" ]
  rm -rf "$download"
}

install_validators() {
  if ! { command -v actionlint && command -v helm && command -v docker-compose && command -v shellcheck; } >/dev/null; then
    need micromamba "install it, or actionlint, helm, docker-compose and shellcheck another way"
    micromamba create -q -y -p "$work/conda" -c conda-forge actionlint kubernetes-helm docker-compose shellcheck
  fi
}

install_oxlint() {
  local version=1.101.0
  if [ "$("$work/oxlint/node_modules/.bin/oxlint" --version 2>/dev/null)" != "Version: $version" ]; then
    need npm
    npm install --prefix "$work/oxlint" --loglevel=error --no-audit --no-fund --ignore-scripts "oxlint@$version"
  fi
}

# Creates the environments target/ci/NAME with the harness and exactly the packages of test/requirements/NAME.txt.
install_python() {
  local name
  need python3
  for name in "$@"; do
    if cmp -s "test/requirements/$name.txt" "$work/$name/installed.txt"; then continue; fi
    python3 -m venv --clear "$work/$name"
    "$work/$name/bin/pip" install -q --no-compile --disable-pip-version-check --no-deps -r "test/requirements/$name.txt" -e test/harness
    # Its tests would be skipped if a dependency were missing.
    if [[ $name == pymilvus-* ]]; then "$work/$name/bin/python" -c "import pymilvus.bulk_writer"; fi
    cp "test/requirements/$name.txt" "$work/$name/installed.txt"
  done
}

# For the tests of a model that runs in the server; 90 MB.
install_model() {
  local file
  if verify_model >/dev/null 2>&1; then return; fi
  for file in tokenizer.json onnx/model.onnx; do
    curl -sSfL --retry 3 --create-dirs --max-time 300 -o "$work/models/MiniLM/$file" \
      "${HF_ENDPOINT:-https://huggingface.co}/Xenova/all-MiniLM-L6-v2/resolve/main/$file"
  done
  verify_model
}

verify_model() { (cd "$work/models/MiniLM" && sha256sum --quiet -c) <test/clients/python/model.sha256; }
