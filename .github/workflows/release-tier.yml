# Runs the second tier of the tests once a week: sanitizers, fuzzers, an upgrade, packages, images, the Helm chart, and
# builds in Debian 12, 13 and testing. See docs/contributing.md.
name: release-tier

on:
  schedule:
    - cron: "43 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  release-tier:
    runs-on: ubuntu-latest
    container:
      image: buildpack-deps:bookworm-scm
      # The tests create namespaces, and run a Docker daemon of their own, whose files cannot lie on an overlay.
      options: --init --privileged --volume /var/lib/docker
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade test builds the latest release.
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - name: Install Docker
        run: |
          apt-get update
          apt-get install -y --no-install-recommends docker.io docker-compose iptables
      - name: Build and test
        run: |
          git config --global --add safe.directory "$PWD"
          # The runner mounts its own daemon's socket at the default path. DOCKER_HOST is not set under `env`,
          # because the runner's command that starts this step could get it too.
          export DOCKER_HOST=unix:///run/lockstep-docker.sock
          dockerd --host "$DOCKER_HOST" >"$RUNNER_TEMP/dockerd.log" 2>&1 &
          timeout 60 bash -c 'until docker info >/dev/null 2>&1; do sleep 1; done' || {
            cat "$RUNNER_TEMP/dockerd.log"
            exit 1
          }
          ci/test --release
