# Build, test and run Arion. Bare `make` lists the everyday targets, and `make help` the others too.

# .ci/run sets TIMER to a shell that records the duration of each target.
SHELL        = $(if $(TIMER),$(TIMER) target=$@,/bin/bash)
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help-everyday

# A Go that the set-up fetched comes first; one unpacked to the usual place is found
# even when PATH lacks it. The last directory has the servers of scripts/unpack-servers.sh.
export PATH := $(CURDIR)/.build/go/bin:$(PATH):/usr/local/go/bin:$(CURDIR)/.build/servers/bin
# Where the set-up links a library that this system calls by another name.
export LIBRARY_PATH := $(CURDIR)/.build/lib$(if $(LIBRARY_PATH),:$(LIBRARY_PATH))
# With CDPATH, cd prints the directory, which would end up in the output of the scripts.
unexport CDPATH
# Only a debugger reads DWARF, which takes a tenth of a build; stack traces and profiles do without. DEBUG=1 keeps it.
NO_DWARF := -gcflags=all=-dwarf=false
# Go refuses to build in a checkout that another user owns, unless it leaves the commit to STAMP.
NO_VCS := -buildvcs=false
# Go rejects -mod=mod in a workspace.
GIVEN_GOFLAGS := $(filter-out $(NO_DWARF) $(NO_VCS) -mod=mod,$(or $(GOFLAGS),$(shell go env GOFLAGS 2>/dev/null)))
# Compilers that run at once. Go's own default ignores the available memory.
BUILD_JOBS := $(if $(filter -p=%,$(GIVEN_GOFLAGS)),,-p=$(shell scripts/jobs.sh))
export GOFLAGS := $(strip $(GIVEN_GOFLAGS) $(BUILD_JOBS) $(NO_VCS) $(if $(DEBUG),,$(NO_DWARF)))
# Compilers and linters spend less on garbage collection when their heaps may grow further.
lint purego test-other-go cross: export GOGC ?= 300
# Without cgo, the program would have no servers.
run test: export CGO_ENABLED := 1
# Tells the program its commit, also where Go is set not to.
STAMP = -ldflags "$(if $(DEBUG),,-w) $$(scripts/link-flags.sh) -X github.com/arionkv/arion/internal/version.linked=$$(scripts/commit.sh)"

# Tests also check the costly invariants. Unlike the tag `invariants`, this flag compiles nothing again.
INVARIANTS = -ldflags "$$("$(CURDIR)/scripts/link-flags.sh" --test)"
# Longest time of one package's tests.
TEST_TIMEOUT ?= 25m
# Packages tested at once. Tests of clusters wait half of their time, so one per processor leaves
# the machine idle; many more starve their elections.
TEST_JOBS    ?= $(shell scripts/jobs.sh 4)
# Under the race detector, or beside a browser, more than one package per processor can delay a request by seconds.
RACE_JOBS    ?= $(shell echo $$(($(TEST_JOBS) > 4 ? $(TEST_JOBS) - 4 : 1)))
FUZZ_TIME    ?= 20s
# Where `make run` keeps its data, and its first port; empty = 34601, or that of the data.
DIR  ?= data/onebox
PORT ?=

##@ Build and run

EVERYDAY := help|build|run|clean|check|test|test-quick|test-deep|package

.PHONY: help-everyday
help-everyday:
	@awk -F ':.*## ' '/^($(EVERYDAY)):.*## / { printf "  make %-11s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: help
help: ## list all targets, including fault tests, releases and benchmarks
	@awk -F ':.*## ' '/^##@ / { print "\n" substr($$0, 5) } /^[a-z0-9%-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# A machine that cannot run the targets that were asked for learns so before anything is built.
LINUX_GOALS := $(filter check lint test% chaos% release package wheel,$(MAKECMDGOALS))

.PHONY: setup
setup: ## install the missing prerequisites of the build
	@$(if $(LINUX_GOALS),scripts/require-linux.sh 'make $(LINUX_GOALS)')
	@scripts/preflight.sh $(if $(filter test%,$(MAKECMDGOALS)),test)
	@scripts/check-location.sh
	@scripts/bootstrap.sh $(if $(filter test,$(MAKECMDGOALS)),--later $(TEST_PACKAGES))

.PHONY: build
build: setup ## build bin/arion
	@scripts/build.sh $(STAMP)

.PHONY: run
run: build ## start a onebox with the table `temp`, and open a shell on it
	@PORT=$(PORT) scripts/run.sh $(DIR)

.PHONY: cross
cross: ## build the shell and the client tools, without the servers, for macOS and Windows into bin/cross
	for target in darwin/arm64 darwin/amd64 windows/amd64; do \
	  GOWORK=off CGO_ENABLED=0 GOOS=$${target%/*} GOARCH=$${target#*/} go build -trimpath $(STAMP) -o bin/cross/$$target/ ./cmd/arion; \
	done

.PHONY: clean
clean: ## remove all built and downloaded files, but keep the data
	rm -rf bin .build

##@ Change the code

.PHONY: hooks
hooks: ## install a git hook that checks the formatting of each commit
	git config core.hooksPath scripts/hooks

# The branch or commit with which `make check` compares.
BASE ?= $(shell git rev-parse --verify --quiet origin/main || echo main)

.PHONY: check
check: setup ## format, lint and test the packages that have changed since BASE (origin/main)
	@scripts/check.sh $(BASE) $(TEST_FLAGS)

.PHONY: lint
lint: setup ## check formatting, modules, the version and the workflows, and run vet and the linters on new code
	@bad=$$(git ls-files -co --exclude-standard '*.go' | xargs -r gofmt -l); \
	  test -z "$$bad" || { echo "not formatted, run gofmt -w on:"; echo "$$bad"; exit 1; }
	scripts/version.sh
	scripts/tool.sh actionlint -shellcheck= -pyflakes=
	scripts/vet.sh work
	scripts/tidy.sh -diff
	scripts/lint.sh

.PHONY: purego
purego: ## check that the client and the shell build without a C compiler, and that every package builds without Linux
	go run -trimpath ./test/portable

.PHONY: reference
reference: setup ## generate docs/reference from the code
	go test -trimpath $(INVARIANTS) ./test/docs -run TestReference -rewrite

.PHONY: site
site: ## build the manual as a static site in bin/site
	@scripts/site.sh

.PHONY: gen
gen: ## generate the Go code of the Thrift files and of Oxia's protocol (needs thrift-compiler 0.17, protobuf-compiler 3.21)
	scripts/gen.sh
	scripts/gen-oxia.sh

##@ Test

TEST_FLAGS = -p $(TEST_JOBS) -timeout $(TEST_TIMEOUT)

TEST_PACKAGES = curl expect iproute2 nodejs procps python3 python3-httptools python3-pip python3-pytest python3-redis \
  python3-setuptools python3-thrift python3-twisted python3-wheel thrift-compiler tmux

.PHONY: setup-test
setup-test: setup ## install the missing prerequisites of make test
	@scripts/bootstrap.sh $(TEST_PACKAGES)
	@scripts/bootstrap.sh --optional mold
	@scripts/unpack-servers.sh redis-server redis-tools
	@scripts/tool.sh --path gotestsum >/dev/null

.PHONY: test
test: setup ## run the tests of every package once, with clusters, a failover, and the oldest and newest stored formats
	@scripts/meanwhile.sh 'scripts/test.sh compile-first' $(MAKE) --no-print-directory setup-test
	@scripts/build.sh $(STAMP)
	@scripts/test.sh first $(TEST_FLAGS)

.PHONY: test-skipped
test-skipped: setup-test ## run the tests that the last make test skipped for lack of root or of a disk (as root)
	@scripts/test.sh skipped $(TEST_FLAGS)

.PHONY: test-quick
test-quick: setup ## run the tests that need no cluster, without the race detector and the linters
	scripts/test.sh quick $(TEST_FLAGS)

# The background targets use the processor time that the tests leave idle. compile-race comes first, because test-race
# needs its results. The targets that can use all processors come last, because they may outlast the tests.
BACKGROUND = compile-race site purego lint test-other-go

.PHONY: test-deep
test-deep: setup-test ## run the linters, the second compiler, the race detector, the long runs, and the tests that need large installations
	@scripts/beside.sh '$(MAKE) --keep-going $(BACKGROUND)' $(MAKE) test-drivers test-race test-published

.PHONY: test-other-go
test-other-go: setup ## build with the other tested Go version, and check the frozen results and the replay corpus
	scripts/with-go.sh other go build -trimpath ./cmd/...
	scripts/with-go.sh other go build -n -tags static ./cmd/arion 2>&1 | { ! grep 'invalid flag'; }
	scripts/with-go.sh other go test -trimpath -vet=off $(INVARIANTS) ./auth/acl ./internal/sysmon ./kv/bins ./kv/expr ./kv/setting ./kv/unicode15/... ./meta/catalog
	scripts/with-go.sh other go test -trimpath -vet=off $(INVARIANTS) -run '^TestCorpusReplays$$' ./replica/apply

.PHONY: test-drivers
test-drivers: setup-test setup-console ## run the part of test-deep that drives other programs, such as the browser
	@scripts/bootstrap.sh nftables
	@scripts/unpack-servers.sh postgresql nginx haproxy
	@scripts/tool.sh helm version --short
	@scripts/tool.sh --path minio >/dev/null || echo "the test with a real S3 server will be skipped"
	@scripts/test.sh drivers $(TEST_FLAGS) -p $(RACE_JOBS)

.PHONY: compile-race
compile-race: setup ## compile the packages of test-race without running any tests
	@scripts/test.sh compile-deep

.PHONY: test-race
test-race: setup-test ## run the part of test-deep that uses the race detector
	@scripts/unpack-servers.sh krb5-kdc krb5-admin-server
	@scripts/test.sh deep $(TEST_FLAGS) -p $(RACE_JOBS)

.PHONY: test-published
test-published: $(if $(ARION_BIN),setup,build) ## run the part of test-deep that installs clients from PyPI and Maven Central; NEWEST=1 takes their newest releases
	@scripts/bootstrap.sh python3 python3-venv $$(command -v javac >/dev/null || echo default-jdk-headless) $$(command -v mvn >/dev/null || echo maven)
	scripts/test-published.sh

.PHONY: test-spared
test-spared: TEST_TIMEOUT = 120m
test-spared: setup-test ## use the race detector on the long concurrent tests that make test-deep runs without it
	@scripts/tool.sh --path minio >/dev/null || echo "the test with a real S3 server will be skipped"
	@scripts/test.sh spared $(TEST_FLAGS) -p $(RACE_JOBS)

.PHONY: setup-console
setup-console: ## install the prerequisites of the console tests
	@scripts/bootstrap.sh chromium fonts-inter curl python3-httptools $$(command -v npm >/dev/null || echo npm)
	@scripts/unpack-servers.sh prometheus
	@scripts/fetch-axe.sh
	@scripts/sample-clients.sh

.PHONY: test-console
test-console: setup-console ## test the console in Chromium, with axe, and the dashboard with Prometheus; screenshots go to bin/screenshots
	@mkdir -p bin/screenshots
	go test -trimpath $(INVARIANTS) -count=1 -artifacts -outputdir bin/screenshots ./test/console ./test/deploy

.PHONY: test-rocksdb
test-rocksdb: setup ## test the engine with the pinned and the newest RocksDB, shared and static, and exchange files between them
	scripts/test-rocksdb.sh $(ROCKSDB)

##@ Search for failures

# These search for new failures; all other tests have fixed seeds (test/seed).
fuzz chaos-faults chaos-splits soak mutants: export ARION_SEED ?= random

.PHONY: fuzz
fuzz: setup ## run the random tests with new seeds, and each fuzz target for FUZZ_TIME (20s)
	@scripts/fuzz.sh invariants $(FUZZ_TIME)

# Length of `make soak`.
SOAK_TIME ?= 10m
# Length of the long run of `make chaos`, and which of its tests to run.
CHAOS_TIME ?= 10m
CHAOS_RUN ?= .
# Its increments through faults, the size of the shard that a follower copies, and how often it splits all shards.
CHAOS_INCREMENTS ?= 1000000
CHAOS_SHARD_MB ?= 2048
CHAOS_SPLITS ?= 6

.PHONY: chaos
chaos: chaos-faults chaos-splits ## inject faults into clusters for CHAOS_TIME (10m): kills, pauses, partitions, wrong clocks, full disks, damaged files

.PHONY: chaos-faults
chaos-faults: setup ## run the part of chaos that injects faults
	@scripts/bootstrap.sh btrfs-progs e2fsprogs iproute2 nftables xfsprogs
	scripts/test.sh program faults ./test/chaos -timeout 600m -run '$(CHAOS_RUN)' -skip TestFailover \
	  -chaos.kills=10 -chaos.increments=$(CHAOS_INCREMENTS) -chaos.shard-mb=$(CHAOS_SHARD_MB) -chaos.time=$(CHAOS_TIME)

.PHONY: chaos-splits
chaos-splits: setup ## run the part of chaos that splits shards
	scripts/test.sh program splits ./test/split -timeout 60m -run '$(CHAOS_RUN)' -split.rounds=$(CHAOS_SPLITS)

.PHONY: soak
soak: setup ## send damaged frames to a cluster for SOAK_TIME (10m)
	ARION_SOAK=$(SOAK_TIME) go test -trimpath $(INVARIANTS) -count=1 -timeout 60m -v -run TestDamagedFrames ./test/wire

.PHONY: simulate
simulate: setup ## run the meta server's planner on 1,000 nodes and 100,000 shards in virtual time (takes minutes)
	go test -trimpath -count=1 -timeout 60m -v -run TestSimulate ./meta/reconcile -sim.nodes=1000 -sim.tables=10000

.PHONY: mutants
mutants: build ## check that chaos catches deliberately broken builds
	go test -trimpath -count=1 -timeout 90m -v -run TestMutantsAreCaught ./test/chaos -chaos.mutants

# Length of `make sim`, its first seed (0 = by the time), and how many seeds run at once.
SIM_TIME ?= 10m
SIM_SEED ?= 0
SIM_JOBS ?= $(shell scripts/jobs.sh)

.PHONY: sim
sim: setup ## run clusters in virtual time under generated faults and operator actions, for SIM_TIME (10m)
	cd test/sim && go test -trimpath $(INVARIANTS) -timeout 0 -v -run TestSearch \
	  -sim.time=$(SIM_TIME) -sim.seed=$(SIM_SEED) -sim.jobs=$(SIM_JOBS)

.PHONY: sim-mutants
sim-mutants: setup ## check that the simulation catches deliberately broken builds
	cd test/sim && go test -trimpath $(INVARIANTS) -timeout 0 -v -run TestMutantsAreFound -parallel $(SIM_JOBS) -sim.mutant-seeds=300

##@ Release (docs/internals/releasing.md)

.PHONY: release
release: setup ## build all packages once, and test that program (as root); STAGES="…" runs only those stages
	@scripts/release.sh $(STAGES)

.PHONY: check-updates
check-updates: ## fail if the packages would get an outdated Go, glibc, zlib or list of certificate authorities (as root)
	@scripts/check-updates.sh

.PHONY: release-files
release-files: package ## add the packages for arm64, the programs for other systems, the Python packages and checksums to bin/packages
	@scripts/package.sh arm64
	@scripts/release-files.sh

# The architecture of `make package`; empty = this machine's. Only the command line sets it, not the environment.
ARCH :=

.PHONY: package
package: setup ## build a static binary, a tar file, a .deb, an .rpm and a container image in bin/packages; ARCH=arm64 cross-compiles
	@scripts/package.sh $(ARCH)

.PHONY: wheel
wheel: setup ## build the Python package for IKV's clients in bin/packages
	@scripts/wheel.sh

.PHONY: vulnerabilities
vulnerabilities: setup ## check the packaged Go code against Go's vulnerability database (needs the internet)
	source scripts/versions.sh; GOTOOLCHAIN=go$$go_release GOWORK=off scripts/tool.sh govulncheck ./cmd/... ./client/...

.PHONY: test-stored
test-stored: TEST_TIMEOUT = 60m
test-stored: setup ## open and restore the stored data of every release, and run the commands of the last release's manual
	scripts/test.sh program stored ./test/released -timeout $(TEST_TIMEOUT) \
	  -run 'TestEveryFixture|TestSeparateServersConvert|TestCommandsOfTheLastRelease'

.PHONY: test-migration
test-migration: setup ## build commit 849759f, and migrate its clusters as docs/operating/upgrading.md describes
	former=$$(scripts/build-commit.sh 849759f); \
	  scripts/test.sh program migration ./test/released -run TestMigration -released.former="$$former"

# The release from which `make test-upgrade` starts.
LAST_RELEASE ?= e34aa2d7

.PHONY: test-upgrade
test-upgrade: setup ## upgrade a cluster from LAST_RELEASE under load, roll servers back, and finalize
	last=$$(scripts/build-commit.sh $(LAST_RELEASE)); \
	  scripts/test.sh program upgrade ./test/released -run TestRollingUpgrade -released.last="$$last"

.PHONY: test-failover
test-failover: setup ## check that no call with the default timeouts fails during a failover (needs a quiet machine)
	scripts/test.sh program failover ./test/chaos -run TestFailoverWithDefaults -chaos.quiet

.PHONY: test-clients
test-clients: $(if $(ARION_BIN),setup,build) ## test a secured cluster with the real clients of Aerospike, Redis and Thrift, which it downloads
	@command -v npm >/dev/null || scripts/bootstrap.sh npm
	@scripts/bootstrap.sh redis-tools python3-redis python3-django python3-django-redis python3-flask-limiter python3-flask-session python3-requests \
	  php-cli php-redis ruby-redis ruby-activesupport thrift-compiler python3-thrift libthrift-java libslf4j-java default-jdk-headless
	scripts/test-clients.sh

.PHONY: test-package
test-package: package ## test the tar file, the .deb and docs/start/three-machines.md on fresh Debian systems with systemd (as root)
	@$(MAKE) test-deb test-machines

.PHONY: setup-containers
setup-containers: ## install the prerequisites of the tests in containers
	@scripts/bootstrap.sh curl iproute2 mmdebstrap procps skopeo systemd-container

# These five take the packages that are in bin/packages.
.PHONY: test-deb
test-deb: setup-containers ## test the tar file and the .deb in bin/packages (as root)
	test/deploy/package.sh

.PHONY: test-machines
test-machines: setup-containers ## follow docs/start/three-machines.md with the .deb of bin/packages (as root)
	@scripts/unpack-servers.sh prometheus
	test/deploy/machines.sh

# $(call in_sandbox,MODE) has go test run a package beside a private Docker engine or Kubernetes node.
in_sandbox = -timeout $(TEST_TIMEOUT) -exec '$(CURDIR)/test/sandbox/run.sh $(1)'

.PHONY: test-docker
test-docker: setup-test setup-console ## run the image of bin/packages and the manual's commands in a private Docker engine (as root)
	scripts/test.sh uncached docker ./test/image $(call in_sandbox,docker)

.PHONY: test-kubernetes
test-kubernetes: setup ## install, upgrade from LAST_RELEASE, roll back and scale the Helm chart under a private kubelet (as root)
	last=$$(scripts/build-commit.sh $(LAST_RELEASE)); \
	  scripts/test.sh uncached kubernetes ./test/helm $(call in_sandbox,kubernetes) -run TestCluster \
	  -helm.last-commit=$(LAST_RELEASE) -helm.last-program="$$last"
	scripts/test.sh uncached kubernetes-ipv6 ./test/helm $(call in_sandbox,kubernetes-ipv6) -run TestIPv6

.PHONY: test-arm64
test-arm64: setup ## run the packages of make package ARCH=arm64 under QEMU, also in one cluster with those for amd64 (as root)
	@scripts/bootstrap.sh iproute2 python3 python3-httptools qemu-user skopeo
	@scripts/unpack-servers.sh redis-tools
	test/deploy/arm64.sh
	test/deploy/arm64-corpus.sh
	ARION_BIN=test/deploy/arion-arm64.sh scripts/test.sh program arm64-stored ./test/released -timeout $(TEST_TIMEOUT) -run TestStoredDataOpens

.PHONY: test-install
test-install: setup ## test make run and go install on a fresh Debian 13 (as root); INSTALL_TESTS=1 adds both commands in a source archive
	@scripts/bootstrap.sh mmdebstrap
	test/deploy/install.sh

.PHONY: test-engine
test-engine: setup ## test the engine as it is linked in the packages
	LINK=static scripts/test.sh uncached engine ./replica/engine/rocks -timeout $(TEST_TIMEOUT)

.PHONY: test-asan
test-asan: setup ## run the engine's C++ code under AddressSanitizer
	scripts/test.sh uncached asan ./replica/engine/rocks -timeout $(TEST_TIMEOUT) -asan -tags invariants -ldflags=

##@ Measure

# Faults measured of each kind.
FAILOVERS ?= 20

.PHONY: bench-failover
bench-failover: build ## measure how long writes fail after a leader's server is lost
	go test -trimpath -count=1 -timeout 60m -v -run TestFailoverTimes ./test/chaos -chaos.failovers=$(FAILOVERS)

# The benchmarks measure bin/arion, which is built first, unless ARION names another program.
BENCH       := go run -trimpath ./test/bench
BENCH_NEEDS := $(if $(ARION),setup,build)

# These variables hold the flags of the benchmark with the same name, as in `make bench-overload OVERLOAD=-short`.
BENCH_VARIABLES := DISK KEYS OVERLOAD TRANSFER

bench-%: $(BENCH_NEEDS) ## run the benchmark with that name; go run ./test/bench lists them
	$(BENCH) $* $($(filter $(BENCH_VARIABLES),$(shell tr a-z A-Z <<<$*)))

bench-compare bench-redis: setup-bench-peers
bench-disk: setup-bench-disk

.PHONY: setup-bench-peers setup-bench-disk
setup-bench-peers:
	@scripts/unpack-servers.sh redis-server redis-tools
	@command -v etcd >/dev/null || scripts/unpack-servers.sh etcd-server
setup-bench-disk:
	@scripts/bootstrap.sh fio

.PHONY: bench-guard
bench-guard: $(BENCH_NEEDS) ## compare this program's throughput with that of LAST_RELEASE
	$(BENCH) builds -arion "$$(scripts/build-commit.sh $(LAST_RELEASE))" $(or $(ARION),bin/arion)
