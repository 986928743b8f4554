# NEVER RUN: only actionlint has checked this file (make workflows).
name: packages

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  packages:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container:
      # The .deb is installed and run in namespaces of its own.
      image: rust:1-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v6
      - uses: ./.github/actions/setup
      - run: make dist
      - run: make dist-check book
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ runner.arch }}
          path: |
            target/dist
            target/book

  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v6
      - run: |
          docker build --build-arg SOURCE_COMMIT="$GITHUB_SHA" --tag sharddb .
          docker run --rm sharddb --version
          docker save --output sharddb-image.tar sharddb
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ runner.arch }}
          path: sharddb-image.tar
