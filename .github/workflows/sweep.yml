# Runs 100,000 new simulator seeds once a week, in four shards. See docs/testing/ci.md.
name: sweep

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

env:
  SEEDS: "100000"

defaults:
  run:
    shell: bash

jobs:
  sweep:
    runs-on: ubuntu-latest
    container: buildpack-deps:bookworm-scm
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3]
    env:
      SHARD: ${{ strategy.job-index }}/${{ strategy.job-total }}
    steps:
      - uses: actions/checkout@v7
      - name: Build the simulator
        run: |
          git config --global --add safe.directory "$PWD"
          ci/build lockstep-sim
      - name: Run the seeds
        run: |
          first=$((10 ** 10 + GITHUB_RUN_NUMBER * SEEDS))
          exec build/release/bin/lockstep-sim --seeds "$first..$((first + SEEDS - 1))" --shard "$SHARD" \
            --record record.json --failures failures
      - name: Keep the record, the failure reports and their plans
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: sweep-${{ matrix.shard }}
          path: |
            record.json
            failures
