name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of an earlier night. By default a new one is drawn.
        required: false

permissions:
  contents: read

jobs:
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      seed: ${{ steps.plan.outputs.seed }}
      stages: ${{ steps.plan.outputs.stages }}
    steps:
      - uses: actions/checkout@v5
      - id: plan
        run: tests/runner/nightly plan "$SEED" >>"$GITHUB_OUTPUT"
        env:
          SEED: ${{ inputs.seed }}

  stage:
    name: ${{ matrix.stage }}
    needs: plan
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.plan.outputs.stages) }}
    container:
      image: debian:12
      # The tests make namespaces and mount small file systems. Their systemd machines are overlays, which cannot lie
      # on the container's own overlay, so /tmp is a volume.
      options: --init --privileged --volume /tmp
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 250M  # all jobs together must fit into the repository's 10 GB
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # the tests build earlier releases from the history
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - uses: actions/cache@v5
        with:
          path: ${{ env.CCACHE_DIR }}
          key: ccache-${{ matrix.stage }}-at-${{ github.sha }}
          restore-keys: ccache-${{ matrix.stage }}-at-
      - run: tests/runner/nightly run "$SEED" "$STAGE"
        env:
          SEED: ${{ needs.plan.outputs.seed }}
          STAGE: ${{ matrix.stage }}
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: logs-${{ matrix.stage }}
          path: build/test-logs
          retention-days: 14

  promises:
    needs: [plan, stage]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          pattern: logs-*
          merge-multiple: true
          path: build/test-logs
      - run: tests/run all promises
        env:
          COORD_TEST_SEED: ${{ needs.plan.outputs.seed }}
