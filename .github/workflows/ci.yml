# Runs the stages of .ci/run as parallel jobs for every change, and those of .ci/run --long every night or on request.
# Other jobs run the README's commands on other platforms, and the deployment files.
name: CI
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: Seed of the long run. Leave it empty to draw a new one.
        required: false

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  TIER: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--long' || '' }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: List the stages
        id: list
        shell: bash
        env:
          CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: .ci/run ${TIER:+"$TIER"} --list | jq -Rnr '"stages=\([inputs])"' >>"$GITHUB_OUTPUT"

  stage:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.plan.outputs.stages) }}
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    # Ubuntu ships Chromium only as a snap. The privileges are for the tests that mount a small file system.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    timeout-minutes: 300
    env:
      STAGE: ${{ matrix.stage }}
      SEED: ${{ inputs.seed }}
      ROUNDS: 4
    steps:
      - name: Install the prerequisites
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends bzip2 unzip
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # The builds of actions/setup-python need a newer glibc than this container has.
      - name: Install Python
        run: |
          micromamba create -q -y -p /opt/python -c conda-forge "python=$(cat .python-version)" pip
          echo /opt/python/bin >>"$GITHUB_PATH"
      # No JDK 25 is installed, so this also tests its download.
      - name: Test
        run: .ci/run ${TIER:+"$TIER"} "$STAGE"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-reports-${{ matrix.stage }}
          path: |
            **/target/*-reports
            target/ci/logs

  # The check for a branch rule to require, because the set of stages varies. A skipped job would count as passed.
  test:
    needs: stage
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - env:
          RESULT: ${{ needs.stage.result }}
        run: test "$RESULT" = success

  platforms:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {runner: ubuntu-24.04-arm, java: "25"}
          - {runner: macos-15, java: "25"}
          - {runner: macos-15-intel, java: "25"}
          # The newest JDK.
          - {runner: ubuntu-24.04, java: "27"}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: ${{ matrix.java }}
          cache: maven
      - name: The README's commands
        run: ELANUS_JAVA_HOME=$JAVA_HOME .ci/run readme start
      - name: The SIMD kernels and the indexes
        run: ELANUS_JAVA_HOME=$JAVA_HOME ./mvnw -B -ntp -Pfull -pl engine/index -am test

  downloads:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Compare the pinned digests with the makers' sites
        shell: bash
        run: |
          grep '^[a-z]' dist/downloads.txt | while read -r _ _ digest addresses; do
            curl -sSfL --retry 3 "${addresses##* }" | "sha$((${#digest} * 4))sum" | grep "$digest"
          done

  compose:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - name: Build the image, start each profile, import and search
        run: |
          python3 -m venv "$RUNNER_TEMP/venv"
          "$RUNNER_TEMP/venv/bin/pip" install -c test/requirements/pymilvus-3.txt pytest -e test/harness
          "$RUNNER_TEMP/venv/bin/pytest" test/containers/test_compose.py

  chart:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          environment-name: chart
          create-args: etcd kubernetes-client=1.34 kubernetes-helm kubernetes-server=1.34 pip pytest python=3.15
      - name: Install and upgrade each profile
        run: |
          micromamba run -n chart pip install -e test/harness
          micromamba run -n chart pytest test/containers/test_kubernetes.py

  advisories:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    steps:
      - name: Reject new dependencies with known vulnerabilities
        uses: actions/dependency-review-action@v4
