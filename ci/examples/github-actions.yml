# Simulator sweeps on GitHub Actions. Copy this file to .github/workflows/lockstep-sim.yml.
# One job builds the programs, and four jobs share the seeds. See docs/testing/ci.md.
name: lockstep-sim

on:
  push:
  schedule:
    - cron: "23 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  LOCKSTEP_DIR: .  # The Lockstep source tree in your repository, such as a submodule.
  SEEDS: "2000"  # Seeds per run, over all shards. Only a scheduled run takes fresh ones.
  SIM_FLAGS: ""  # Try "--bug vote_not_persisted" to see a failure.
  APP_TEST: ""  # Your application's test command, such as "python3 -m pytest tests/db".

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-latest
    container: buildpack-deps:bookworm-scm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          submodules: true
      - uses: actions/cache@v6
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/lockstep
          key: lockstep-sim-${{ github.sha }}
          restore-keys: lockstep-sim-
      - name: Build the simulator, the shell and the SQLite library
        run: |
          "$LOCKSTEP_DIR/ci/build" lockstep-sim lockstep lockstep-library
          "$LOCKSTEP_DIR/ci/examples/bundle" lockstep-sim.tar
      - uses: actions/upload-artifact@v7
        with:
          name: lockstep-sim
          path: lockstep-sim.tar

  sweep:
    needs: build
    runs-on: ubuntu-latest
    container: buildpack-deps:bookworm-scm
    timeout-minutes: 60
    permissions:
      checks: write
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3]
    env:
      SHARD: ${{ strategy.job-index }}/${{ strategy.job-total }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: lockstep-sim
      - name: Run the seeds
        run: |
          tar -xf lockstep-sim.tar
          # A push repeats the same seeds, so that only its own changes can fail it.
          first=1 stop=--fail-fast
          if [ "$GITHUB_EVENT_NAME" = schedule ]; then first=$((GITHUB_RUN_NUMBER * SEEDS + 1)) stop=""; fi
          # With exec, the sweep gets the signal at the time limit, and writes its results.
          # shellcheck disable=SC2086 # SIM_FLAGS can hold several flags.
          exec lockstep-sim/run --seeds "$first..$((first + SEEDS - 1))" --shard "$SHARD" \
            --junit junit.xml --failures failures $stop $SIM_FLAGS
      - name: Show the failure report in the summary
        if: failure()
        run: sed 's/^/    /' failures/*.txt >>"$GITHUB_STEP_SUMMARY"
      - name: Keep the results, failure reports and plans
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: sweep-${{ matrix.shard }}
          path: |
            junit.xml
            failures
      - name: Publish the JUnit results
        if: always()
        uses: mikepenz/action-junit-report@v6
        with:
          check_name: lockstep-sim shard ${{ matrix.shard }}
          report_paths: junit.xml

  application:
    needs: build
    runs-on: ubuntu-latest
    container: buildpack-deps:bookworm-scm  # Use an image that can run APP_TEST.
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          submodules: true
      - uses: actions/download-artifact@v8
        with:
          name: lockstep-sim
      - name: Test the application
        run: |
          if [ -z "$APP_TEST" ]; then echo "APP_TEST is not set"; exit 0; fi
          tar -xf lockstep-sim.tar
          lockstep-sim/run test --seeds 1..100 --test-retries --fail-fast \
            -- sh -c "$APP_TEST" | tee report.txt
      - name: Show the failure report in the summary
        if: failure()
        run: sed 's/^/    /' report.txt >>"$GITHUB_STEP_SUMMARY"
