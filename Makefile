# Build, test and run Arion. Bare `make` lists the targets.

SHELL       := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

# A Go that the set-up fetched comes first; one unpacked to the usual place is found
# even when PATH lacks it. The last directory has the servers of scripts/setup/unpack-servers.sh.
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
BUILD_JOBS := $(if $(filter -p=%,$(GIVEN_GOFLAGS)),,-p=$(shell scripts/setup/jobs.sh))
export GOFLAGS := $(strip $(GIVEN_GOFLAGS) $(BUILD_JOBS) $(NO_VCS) $(if $(DEBUG),,$(NO_DWARF)))
# Compilers and linters spend less on garbage collection when their heaps may grow further.
lint check cross: export GOGC ?= 300
# Without cgo, the program would have no servers.
run test: export CGO_ENABLED := 1
# Tells the program its commit, also where Go is set not to.
STAMP = -ldflags "$(if $(DEBUG),,-w) $$(scripts/setup/link-flags.sh)"

.PHONY: help setup build run cross clean check lint gen reference site test test-cluster test-full test-race \
  test-published sim chaos fuzz package wheel release

##@ Build and run

help: ## list the targets
	@awk -F ':.*## ' '/^##@ / { print substr($$0, 5) } /^[a-z%-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# The set-up also checks what the requested targets will need later, so that they fail before anything is built.
LINUX_GOALS := $(filter check lint test% chaos release package wheel,$(MAKECMDGOALS))

setup: ## install the missing prerequisites of the build
	@$(if $(LINUX_GOALS),scripts/setup/require-linux.sh 'make $(LINUX_GOALS)')
	@scripts/setup/preflight.sh $(if $(filter test%,$(MAKECMDGOALS)),test)
	@$(if $(filter test,$(MAKECMDGOALS)),scripts/setup/tests.sh --later,scripts/bootstrap.sh)

build: setup ## build bin/arion
	@scripts/build.sh $(STAMP)

# Where `make run` keeps its data, and its first port; empty = 34601, or that of the data.
DIR  ?= data/onebox
PORT ?=

run: build ## start a onebox with the table `temp`, and open a shell on it
	@PORT=$(PORT) scripts/run.sh $(DIR)

cross: ## build the shell and the client tools, without the servers, for macOS and Windows into bin/cross
	for target in darwin/arm64 darwin/amd64 windows/amd64; do \
	  GOWORK=off CGO_ENABLED=0 GOOS=$${target%/*} GOARCH=$${target#*/} go build -trimpath $(STAMP) -o bin/cross/$$target/ ./cmd/arion; \
	done

clean: ## remove all built and downloaded files, but keep the data
	rm -rf bin .build

##@ Change the code

# The branch or commit with which `make check` compares.
BASE ?= $(shell git rev-parse --verify --quiet origin/main || echo main)

check: setup ## format, lint and test the packages that have changed since BASE (origin/main)
	@scripts/lint.sh --format $$(git merge-base HEAD $(BASE))
	@scripts/test.sh -short changed:$$(git merge-base HEAD $(BASE))

lint: setup ## run the linters and type checkers on the code that has changed since the last release
	@scripts/lint.sh

gen: ## generate the Go code of the Thrift files and of Oxia's protocol (needs thrift-compiler 0.17, protobuf-compiler 3.21)
	scripts/gen.sh

reference: setup ## generate docs/reference from the code
	go test -trimpath ./test/docs -run TestReference -rewrite

site: ## build the manual as a static site in bin/site
	@scripts/site/build.sh

##@ Test (CONTRIBUTING.md)

test: build ## run every package's short tests, and each protocol, a failover, stored data and the README on real servers
	@scripts/setup/tests.sh
	@scripts/test.sh -short faults fixtures manual units

test-cluster: setup ## run the short scenarios in whole clusters
	@scripts/test.sh -short scenarios

test-full: setup ## run all tests, short and long, or only those of PART; scripts/test-full.sh describes the parts
	@scripts/test-full.sh $(PART)

test-race: setup ## run the part `race`: the short tests under the race detector, optionally only for PACKAGES
	@scripts/test-full.sh race

test-published: setup ## run the part `published`: clients from PyPI and Maven Central; NEWEST=1 takes their newest releases
	@scripts/test-full.sh published

##@ Search for failures with new seeds

chaos fuzz: export ARION_SEED ?= random

# Length of `make sim`, its first seed (0 = by the time), and how many seeds run at once.
SIM_TIME ?= 10m
SIM_SEED ?= 0
SIM_JOBS ?= $(shell scripts/setup/jobs.sh)

sim: setup ## run clusters in virtual time under generated faults and operator actions, for SIM_TIME (10m)
	cd test/sim && go test -trimpath -ldflags "$$(../../scripts/setup/link-flags.sh --test)" -timeout 0 -v -run TestSearch \
	  -sim.time=$(SIM_TIME) -sim.seed=$(SIM_SEED) -sim.jobs=$(SIM_JOBS)

# Length of the long run of `make chaos`, and which of its tests to run.
CHAOS_TIME ?= 10m
CHAOS_RUN ?= .
# Its increments through faults, the size of the shard that a follower copies, and how often it splits all shards.
CHAOS_INCREMENTS ?= 1000000
CHAOS_SHARD_MB ?= 2048
CHAOS_SPLITS ?= 6

chaos: setup ## inject faults into clusters for CHAOS_TIME (10m): kills, pauses, partitions, wrong clocks, full disks, damaged files
	@scripts/bootstrap.sh btrfs-progs e2fsprogs iproute2 nftables xfsprogs
	scripts/test.sh --strict ./test/split -timeout 60m -run '$(CHAOS_RUN)' -split.rounds=$(CHAOS_SPLITS)
	scripts/test.sh --strict ./test/chaos -timeout 600m -run '$(CHAOS_RUN)' -skip 'TestFailover|TestMutantsAreCaught' \
	  -chaos.kills=10 -chaos.increments=$(CHAOS_INCREMENTS) -chaos.shard-mb=$(CHAOS_SHARD_MB) -chaos.time=$(CHAOS_TIME)

FUZZ_TIME ?= 20s
SOAK_TIME ?= 10m

fuzz: setup ## run the random tests, each fuzz target for FUZZ_TIME (20s), and damaged frames against a cluster for SOAK_TIME (10m)
	@scripts/test/fuzz.sh $(FUZZ_TIME) $(SOAK_TIME)

##@ Release (docs/internals/releasing.md) and measure

# The architecture of `make package`; empty = this machine's. Only the command line sets it, not the environment.
ARCH :=

package: setup ## build a static binary, a tar file, a .deb, an .rpm and a container image in bin/packages; ARCH=arm64 cross-compiles
	@scripts/package.sh $(ARCH)

wheel: setup ## build the Python package for IKV's clients in bin/packages
	@scripts/wheel.sh

release: setup ## build all packages, and run every test (as root); STAGES="…" runs only those stages
	@scripts/release.sh $(STAGES)

# The benchmarks measure bin/arion, which is built first, unless ARION names another program.
bench-%: $(if $(ARION),setup,build) ## run the benchmark with that name; go run ./test/bench lists them
	@test/bench/run.sh $*
