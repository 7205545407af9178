name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        include:
          - {processor: x86_64, runner: ubuntu-24.04}
          - {processor: aarch64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    container:
      image: debian:12  # the oldest supported system, so that its packages run on the later ones
      options: --init --privileged  # the Debian packages are installed in a root of their own
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git python3
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3  # installs Helm later
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: tools/release/build --tag "$GITHUB_REF_NAME" build/dist
        env:
          DEBFULLNAME: ${{ vars.DEBFULLNAME }}
          DEBEMAIL: ${{ vars.DEBEMAIL }}
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.processor }}
          path: build/dist
          if-no-files-found: error

  attach:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          path: build/dist
      - run: tools/release/attach "$GITHUB_REF_NAME" build/dist/x86_64 build/dist/aarch64
        env:
          GH_TOKEN: ${{ github.token }}
