package main

// This file assigns whole packages to tiers. Single tests carry the marks of package test/tier.

// deepPackages lists the directory trees whose tests `make test` does not even compile.
var deepPackages = []string{
	// These need a browser or another large installation.
	"test/console", "test/helm", "test/image",
	// These test the benchmarks, the harness, the linters and the packaging.
	"test/apply", "test/bench", "test/cluster", "test/deploy", "test/lint", "test/plan",
	// These take features through many scenarios in whole clusters. Each feature also has tests beside its code.
	"test/addresses", "test/backup", "test/compat", "test/duplicate", "test/embedded", "test/gate", "test/observe",
	"test/sim", "test/split", "test/system", "test/trust",
}

// drivers lists the directory trees whose tests drive other processes: servers, a browser, compilers and interpreters.
// The race detector cannot observe those processes, so these tests run without it.
var drivers = []string{
	"test/bench", "test/compat", "test/console", "test/docs", "test/helm", "test/image", "test/onebox",
	"test/released", "test/thrifttest",
}

// sequential lists packages that import concurrent code but run none of it in their tests. A listed package that starts
// a goroutine itself still runs under the race detector. The cluster tests also cover their code under the detector.
var sequential = []string{
	"backup/pegasus", "client/admin/verify", "client/typed/protocodec", "cmd/arion/dirformat", "config",
	"internal/kvcode", "internal/machine", "internal/raft/core", "internal/raft/logread", "internal/raft/proto",
	"kv/bins/row", "kv/bins/txn", "kv/setting", "meta/events", "meta/rebuild", "ops", "ops/metacmd",
	"replica/apply", "replica/command", "replica/engine/lsm", "replica/engine/sst", "replica/table", "shell/render",
	"shell/transfer/parquet", "shell/transfer/xlsx", "test/linear",
}

func isDriver(dir string) bool { return isWithin(dir, drivers) }
