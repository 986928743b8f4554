# make run            installs what is missing (Debian), builds, and starts one node in ./sharddb-data
# make dist           packs that binary as a tarball, a .deb, a wheel and an npm package, in target/dist
# make book           builds the manual as a site with search, in target/book
# make dev            starts one node from the binary of the tests, which is rebuilt quickly
# make check          checks the format, and runs the unit tests
# make test           runs all lints and tests; needs root
# make bench          builds target/bench/sharddb, an optimised binary that is quickly rebuilt after an edit
# make perf-speed     measures everyday workloads beside PostgreSQL (docs/performance.md)
# make release-check  runs a sample of each long run, then builds and checks all that users install; resumes
# make help-all       lists the other targets

## Packages and containers. With SHARDDB=binary, dist, image and containers compile nothing.
# make profile   renews the stored profile that guides the builds of make run, make dist and the image
# make dist-check  as root: installs the packages of make dist outside the checkout, and runs examples and tests on them
# make image     as root: builds the Dockerfile with podman, on stand-ins for its base images
# make containers  as root: runs that image alone, by docker-compose.yml and by the Helm chart; CHECKS chooses (docs/kubernetes.md)
# make release-packages  as root: make dist and make dist-check with the binary of that image, so that a release compiles it once
# make package-tests  as root: the packages, the image and docker-compose.yml with the binary of the tests; part of make test
# make install-check  cargo install --git of the last commit, from a local URL, and a query; it shares no build with other targets
## Long runs. They resume, and take MINUTES, SCALE and more (docs/reliability.md#long-runs).
# make simulate  the simulator's long run (docs/reliability.md)
# make crossed   all SQL scripts with splits, pages of one row and spills, then dumped, restored and copied
# make expression-pairs  all pairs of testdata/pairs in GROUP BY, OR, indexes and more, compared with PostgreSQL
# make rights    each place of an expression with each kind of missing right (testdata/rights), compared with PostgreSQL
# make alterations  each ALTER TABLE action with each dependent object and kind of table (testdata/alter), compared with PostgreSQL
# make differential  all SQL scripts beside PostgreSQL: queries repeated and as views, dumps, the OIDs of the catalog
# make as-owner  all SQL scripts and their dumps as an ordinary owner beside PostgreSQL, with forced policies, other settings and spellings
# make delegated  all SQL scripts, with each transaction on another node if it may run there
# make joins     joins of millions of rows on three nodes; ROWS sets another number
# make memory    each operator over rows that exceed the memory budget, on three nodes
# make rolling-restart  three nodes with 1 GB in one range restart in turn under writes
# make concurrent  pairs and triples of concurrent statements, judged by PostgreSQL; takes HISTORY and HISTORIES (docs/reliability.md)
# make torture   real processes under faults, for TIME seconds (docs/reliability.md)
# make replica-reads  readers on every node while nodes are paused and cut off
# make upgrade   a rolling upgrade under load from the previous release, which it builds unless OLD names its binary
# make fuzz      a long run of the fuzzer of our parsers (docs/reliability.md)
## Other checks.
# make large-upsert  five million upserts under a savepoint on a node with 750 MB; ROWS sets another number
# make postgres-18  psql, dumps and an import against PostgreSQL 18, which micromamba installs unless PG18_BIN names its programs
# make s3        backup, restore and a standby against a real server of S3, which micromamba installs
# make model     checks the protocols of read leases and exact row locks exhaustively
# make workflows checks .github with actionlint
# make console   bundles server/console; needs Node, as the tests do
# make deny      checks the licences, sources and advisories of the dependencies
## Benchmarks. They take SHARDDB=binary and ARGS (docs/performance.md). micromamba installs PostgreSQL 18, unless PG18_BIN names its programs.
# make perf-tpcc, -tpch, -trips, -growth, -endurance, -rolling, -idle, -instructions, -large, -serial, -sizes
# make perf-wide  a workload for each feature
# make perf-soak  10 GB under load, through maintenance and a restore; resumes, and takes MEGABYTES and MINUTES
# make placement the model of a cluster of 200 nodes (docs/performance.md)

# Everything is built with --release, against a RocksDB that is compiled once for a machine.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
export PATH := $(HOME)/.cargo/bin:$(HOME)/.cache/sharddb-node/bin:$(PATH)

TARGET := $(or $(CARGO_TARGET_DIR),target)
SHARDDB := $(TARGET)/release/sharddb

# Not empty if the command line names a binary. Then nothing is built for the targets that only need one.
GIVEN := $(filter-out file,$(origin SHARDDB))

.PHONY: help help-all large-upsert bench run build test check python-lints placement postgres-18 s3 console console-tests fmt clippy edges deny tests deps rocksdb

help:
	@sed -n '/^$$/q; s/^# //p' Makefile

help-all: help
	@sed -n '/^## /,$$ { /^$$/q; s/^## /\n/p; s/^# //p; }' Makefile

run: build
	exec $(SHARDDB) start

MANY_CORES := $(shell [ "$$(getconf _NPROCESSORS_ONLN)" -lt 8 ] || echo --config .ci/many-cores.toml)

build: deps rocksdb
	dist/pgo build $(MANY_CORES)

.PHONY: profile
profile: deps rocksdb
	dist/pgo store

INCREMENTAL := --config .ci/incremental.toml

# A copy, because tests and `make run` put their binaries at the same path.
bench: deps rocksdb
	cargo build $(INCREMENTAL) --release --locked
	mkdir -p $(TARGET)/bench
	install $(TARGET)/release/sharddb $(TARGET)/bench/sharddb

deps:
	@.ci/install

rocksdb: deps
	@.ci/rocksdb

test: deps rocksdb fmt notices python-lints javascript-lints runner-tests model-lints tests console-tests package-tests

# Our own crates with fewer optimisations: they compile in half the time, and the tests are quick enough.
QUICKER := --config .ci/tests.toml $(or $(INCREMENTAL),$(MANY_CORES))

check: deps rocksdb fmt
	cargo t --lib

.PHONY: dev
dev: deps rocksdb
	cargo t --test repository --no-run
	exec $(SHARDDB) start

MODEL := --manifest-path tools/model/Cargo.toml

.PHONY: model model-lints
model: deps
	cargo test $(MODEL) --locked --target-dir $(TARGET)/model -- --nocapture

fmt:
	cargo fmt --all --check
	cargo fmt $(MODEL) --check

# For the lints alone: `tests` has them too.
clippy: model-lints
	cargo clippy $(QUICKER) --release --locked --workspace --all-targets -- -D warnings

model-lints:
	cargo clippy $(MODEL) --locked --target-dir $(TARGET)/model --all-targets -- -D warnings

# With `--package` the dependencies would get other features than in `tests`, and all crates would be compiled twice.
edges:
	cargo test $(QUICKER) --release --locked --workspace --test repository -- edges::

# The image and all packages need the notice of every linked crate.
.PHONY: notices
notices: deps
	@.ci/install python
	python3 dist/notices.py >/dev/null

# Licences, sources, banned crates and advisories (deny.toml).
deny:
	.ci/with-tool cargo-deny cargo deny check bans licenses sources
	.ci/with-tool cargo-deny .ci/advisories

.PHONY: book workflows

book:
	.ci/book $(TARGET)/book

workflows:
	.ci/with-tool actionlint actionlint

tests:
	@.ci/install sso
	@.ci/install python
	.ci/tests $(QUICKER)

large-upsert: deps rocksdb
	cargo test --release --locked --workspace --test cluster -- --ignored --nocapture millions_of_upserts

VENV := $(TARGET)/venv

$(VENV)/installed: tools/torture/requirements.txt
	@.ci/install python
	python3 -m venv $(VENV)
	$(VENV)/bin/pip install --quiet --disable-pip-version-check --requirement $<
	touch $@

PYTHON_PACKAGES := tools/suites tools/torture tools/perf/compare tools/containers examples dist sql/spatial/data sql/types/data

python-lints: $(VENV)/installed
	$(VENV)/bin/ruff format --no-cache --check $(PYTHON_PACKAGES)
	$(VENV)/bin/ruff check --no-cache $(PYTHON_PACKAGES)
	$(VENV)/bin/mypy --strict --cache-dir $(VENV)/mypy $(PYTHON_PACKAGES)

runner-tests: $(VENV)/installed
	PYTHONPATH=tools $(VENV)/bin/python -m unittest suites.test_runner

$(VENV)/perf-installed: tools/perf/requirements.txt $(VENV)/installed
	@.ci/install perf
	$(VENV)/bin/pip install --quiet --disable-pip-version-check --requirement $<
	touch $@

PERF := $(addprefix perf-,speed wide tpcc tpch trips growth endurance rolling idle instructions large serial sizes soak)
.PHONY: $(PERF)

$(addprefix perf-,speed tpcc tpch growth endurance large sizes): WITH_TOOLS := .ci/with-postgres-18
perf-wide: WITH_TOOLS := PG18_PACKAGES=postgis .ci/with-postgres-18
perf-soak: override ARGS += $(call option,MEGABYTES,megabytes) $(call option,MINUTES,minutes)

$(PERF): perf-%: $(if $(GIVEN),,build) $(VENV)/perf-installed
	@PYTHONPATH=tools/perf $(WITH_TOOLS) $(VENV)/bin/python -m compare $* $(SHARDDB) $(ARGS)

# The last release. server/tests/repository/release.rs demands a higher version of Cargo.toml.
RELEASED := a7a481c6
RELEASED_VERSION := 0.3.1
OLD ?= $(TARGET)/released/$(RELEASED)/sharddb

# Built as for a test, and among our own outputs, it shares their dependencies.
$(TARGET)/released/%/sharddb: | deps rocksdb
	mkdir -p $(@D)/source
	git archive $* | tar -x -C $(@D)/source
	cd $(@D)/source && .ci/rocksdb && cargo test --config .ci/tests.toml --release --locked --workspace --test cluster --no-run --target-dir $(abspath $(TARGET))
	mv $(TARGET)/release/sharddb $@

LONG_RUNS := simulate crossed delegated concurrent differential as-owner expression-pairs rights alterations torture replica-reads upgrade fuzz joins memory rolling-restart
.PHONY: release-check runner-tests $(LONG_RUNS)

BUILD_PROGRAMS := cargo test $(QUICKER) --release --locked --workspace --test cluster --test seeds --test fuzz --no-run \
  --message-format json-render-diagnostics
option = $(if $($1),--$2 '$($1)')
RUNNER = PYTHONPATH=tools $(WITH_TOOLS) $(VENV)/bin/python -m suites --results $(TARGET)/suites $(call option,OLD,old) \
  $(or $(call option,PROGRAMS,programs),--build '$(BUILD_PROGRAMS)') $(if $(AGAIN),--again) \
  $(call option,MINUTES,minutes) $(call option,SCALE,scale) $(call option,JOBS,jobs) $(call option,PORTS,ports)

release-check $(LONG_RUNS): deps rocksdb $(VENV)/installed
release-check upgrade: $(OLD)
release-check differential as-owner: WITH_TOOLS := .ci/with-postgres-18

release-check:
	@$(RUNNER) --sample $(SUITES)

$(LONG_RUNS):
	@$(RUNNER) $@

placement: deps rocksdb
	cargo test $(QUICKER) --release --locked --workspace --test suite -- --ignored --nocapture a_large_cluster

postgres-18: deps rocksdb
	.ci/with-postgres-18 cargo test $(QUICKER) --release --locked --workspace --test cluster -- --ignored --test-threads 1 postgres_18

s3: deps rocksdb
	.ci/s3 cargo test $(QUICKER) --release --locked --workspace --test cluster -- --ignored from_s3

.PHONY: dist dist-check image containers container-tools release-packages package-tests install-check javascript-lints

PACKAGES := $(TARGET)/dist
IMAGES := $(TARGET)/containers
IMAGE := $(IMAGES)/$(if $(GIVEN),prebuilt,compiled)
CHECKS := image compose chart
CONTAINERS := env PYTHONPATH=tools $(VENV)/bin/python -m containers
KUBERNETES := $(abspath $(TARGET))/kubernetes

dist: $(if $(GIVEN),,build)
	@.ci/install python
	rm -f $(PACKAGES)/sharddb[-_]*
	dist/build $(SHARDDB) $(PACKAGES)

dist-check: container-tools
	@.ci/install node
	dist/check $(PACKAGES)
	$(CONTAINERS) build $(IMAGES)/deb --deb $(PACKAGES)/sharddb_*.deb
	$(CONTAINERS) check $(IMAGES)/deb deb

container-tools: $(VENV)/installed
	@.ci/install containers

image: container-tools
	$(CONTAINERS) build $(IMAGE) $(if $(GIVEN),--binary $(SHARDDB))

$(KUBERNETES):
	micromamba create --yes --quiet --prefix $@ --override-channels --channel conda-forge \
	  kubernetes-server kubernetes-client kubernetes-helm etcd

containers: image $(if $(filter chart,$(CHECKS)),$(KUBERNETES))
	PATH="$(KUBERNETES)/bin:$$PATH" .ci/with-tool docker-compose $(CONTAINERS) check $(IMAGE) $(CHECKS)

# docs/install.md promises glibc 2.34, and the wheel's tag says what the binary needs.
release-packages: image
	$(MAKE) dist dist-check SHARDDB=$(IMAGE)/root/usr/local/bin/sharddb
	ls $(PACKAGES)/sharddb-*-manylinux_2_34_*.whl

package-tests: export COMPRESSION := 1
package-tests: export DPKG_DEB_COMPRESSOR_TYPE := gzip
package-tests: tests
	$(MAKE) dist dist-check containers SHARDDB=$(SHARDDB) PACKAGES=$(TARGET)/test-packages CHECKS='image compose'

install-check: deps
	dist/check-cargo-install $(TARGET)/install-check

CONSOLE := server/console

$(CONSOLE)/node_modules: $(CONSOLE)/package-lock.json
	@.ci/install console
	npm --prefix $(CONSOLE) ci --no-audit --no-fund
	touch $@

console: $(CONSOLE)/node_modules
	npm --prefix $(CONSOLE) run build

JAVASCRIPT := dist/npm examples/accounts.test.mjs tools/oidc-provider/provider.js

# With the console's tools and rules.
javascript-lints: $(CONSOLE)/node_modules
	$</.bin/tsc --project dist/npm
	$</.bin/eslint --config $(CONSOLE)/eslint.config.js --no-ignore $(JAVASCRIPT)
	$</.bin/prettier --config $(CONSOLE)/package.json --check $(JAVASCRIPT)

# In a real browser, against the binary that `tests` has built.
console-tests: tests $(CONSOLE)/node_modules
	npm --prefix $(CONSOLE) run check
	SHARDDB=$(abspath $(SHARDDB)) npm --prefix $(CONSOLE) test
