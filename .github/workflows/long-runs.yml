# NEVER RUN: only actionlint has checked this file (make workflows).
name: long runs

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release-check:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container:
      # The image is built and run in namespaces of its own.
      image: rust:1-bookworm
      options: --init --privileged --shm-size 1g
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade builds the last release, and Cargo cannot install from a shallow clone.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - run: make --keep-going release-check model INCREMENTAL=
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-${{ runner.arch }}
          path: target/suites

  advisories:
    runs-on: ubuntu-24.04
    container: rust:1-bookworm
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: make deny ADVISORIES=required
