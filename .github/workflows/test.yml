# Runs the README's test command in Debian 12. See docs/contributing.md for the longer test runs.
name: test

on:
  push:
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  test:
    runs-on: ubuntu-latest
    container:
      image: buildpack-deps:bookworm-scm
      # The tests kill nodes, so the container needs a first process that reaps orphans.
      options: --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/lockstep
          key: test-${{ github.sha }}
          restore-keys: test-
      - name: Build and test
        run: |
          git config --global --add safe.directory "$PWD"
          LOCKSTEP_WERROR=ON ./ci/test
