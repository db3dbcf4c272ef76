# Builds every file of a release for a tag such as v0.4.0, and keeps them as the artifact `release`. It publishes nothing.
# See docs/releases.md.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  # All programs of a release get the same SQLite, even if Debian replaces it during the run.
  sources:
    runs-on: ubuntu-latest
    container: buildpack-deps:bookworm-scm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - name: Compare the tag with the version
        run: |
          if [[ $GITHUB_REF_NAME != "v$(ci/packaging/version)" ]]; then
            echo "The tag is $GITHUB_REF_NAME, but CMakeLists.txt has version $(ci/packaging/version)." >&2
            exit 1
          fi
      - name: Pack SQLite
        run: |
          ci/setup build
          mkdir out
          ci/packaging/pack_sqlite "$(ci/sources --where)" out
      - uses: actions/upload-artifact@v7
        with:
          name: part-sources
          path: out

  packages:
    needs: sources
    runs-on: ubuntu-latest
    # Only programs from Debian 12 run on glibc 2.34.
    container: buildpack-deps:bookworm-scm
    timeout-minutes: 240
    env:
      DEB_MAINTAINER: ${{ vars.DEB_MAINTAINER }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: part-sources
          path: build/sources
      - name: Make the packages and the wheels
        run: |
          git config --global --add safe.directory "$PWD"
          LOCKSTEP_SQLITE=$(realpath build/sources/sqlite-source-*.tar.xz)
          export LOCKSTEP_SQLITE
          ci/package
          ci/package --arm64
      - name: Run them
        run: |
          ci/setup full-tests
          tests/deploy/package/wheels build/packages
          tests/deploy/package/emulated
      - name: Collect them
        run: |
          mkdir out
          cp build/packages/lockstep* out
          cp build/packages-arm64/*{arm64,aarch64}* out
      - uses: actions/upload-artifact@v7
        with:
          name: part-packages
          path: out

  images:
    needs: sources
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: part-sources
      - name: Build the images
        run: |
          sqlite=$(echo sqlite-source-*.tar.xz)
          for target in server sim chaos; do
            docker build --target "$target" --build-arg "LOCKSTEP_COMMIT=${GITHUB_SHA:0:8}" \
              --build-arg "LOCKSTEP_SQLITE=$sqlite" -t "localhost/lockstep/${target/server/lockstep}" .
          done
          mkdir out
          docker save localhost/lockstep/{lockstep,sim,chaos} | gzip >"out/lockstep-images-${GITHUB_REF_NAME#v}-amd64.tar.gz"
      - uses: actions/upload-artifact@v7
        with:
          name: part-images
          path: out

  release:
    needs: [packages, images]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: part-*
          path: parts
      # ln fails if two parts have a file of the same name. The option merge-multiple could mix their bytes instead.
      - name: Join the parts and write the checksums
        run: |
          mkdir out
          for file in parts/*/*; do ln "$file" out; done
          cd out
          sha256sum -- lockstep* sqlite-source-* >SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: out
