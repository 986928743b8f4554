# NEVER RUN, like the workflows that use it.
name: setup
description: Prepares a Debian container for the Makefile
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v6
      with:
        node-version: 26
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
    - uses: actions/cache@v5
      with:
        path: /usr/local/lib/rocksdb-*
        key: rocksdb-${{ runner.arch }}-${{ hashFiles('.ci/rocksdb', '.cargo/config.toml') }}
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        rustup toolchain install
        make deps
