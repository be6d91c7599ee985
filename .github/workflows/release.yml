# Builds and checks a release for each platform. A version tag also drafts a GitHub release with the files.
name: Release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  package:
    strategy:
      fail-fast: false
      matrix:
        include:
          # The artifacts that do not depend on the platform are built once.
          - {runner: ubuntu-24.04, option: ""}
          - {runner: ubuntu-24.04-arm, option: --quick}
          - {runner: macos-15, option: --quick}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: grep -m 1 '<version>' bom/pom.xml | grep -F ">${GITHUB_REF_NAME#v}<"
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - run: dist/release.sh ${{ matrix.option }}
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "17"
      - name: Smoke test
        run: |
          dist/smoke_test.sh
          cp -R test/outside/java17 "$RUNNER_TEMP"
          mvn -B -ntp -f "$RUNNER_TEMP/java17" -Delanus.release="$PWD/dist/target/release" -Delanus.cache="$RUNNER_TEMP/cache" test
      - uses: actions/upload-artifact@v4
        with:
          name: package-${{ matrix.runner }}
          path: dist/target/release
          compression-level: 0

  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build, search and save
        shell: bash
        run: |
          version=$(sed -n 's|.*<version>\(.*\)</version>.*|\1|p' bom/pom.xml | sed -n 1p)
          docker build -f deploy/Dockerfile -t "elanus:$version" .
          docker run --detach --name elanus --network host "elanus:$version"
          timeout 120 bash -c 'until docker exec elanus healthcheck; do sleep 1; done'
          examples/curl/quickstart.sh http://127.0.0.1:19530 | grep helicopter
          docker save "elanus:$version" | gzip >"elanus-$version-image-$(uname -m).tar.gz"
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.runner }}
          path: elanus-*.tar.gz
          compression-level: 0

  draft:
    if: github.ref_type == 'tag'
    needs: [package, image]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          path: artifacts
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          mkdir release
          for artifact in artifacts/*; do cp -R "$artifact/." release; done
          cd release
          tar -czf "elanus-${GITHUB_REF_NAME#v}-maven.tar.gz" --remove-files maven
          sha256sum elanus* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." ./*
