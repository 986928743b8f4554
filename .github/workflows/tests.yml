# NEVER RUN: only actionlint has checked this file (make workflows).
name: tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  tests:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container:
      # Debian 12 has PostgreSQL 15. The tests of a full disk mount a tmpfs, and those of the packages make namespaces.
      image: rust:1-bookworm
      options: --init --privileged --shm-size 1g
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: .ci/run
