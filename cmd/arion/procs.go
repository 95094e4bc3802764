package main

import (
	"os"
	"runtime"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/machine"
	"github.com/arionkv/arion/internal/spareproc"
	"github.com/arionkv/arion/internal/sysmon"
)

// A sync of the raft log and a call into RocksDB hold one of Go's processors until the
// scheduler notices, after 20 us to 10 ms. With as many as the machine has, two syncs at
// once on two cores stop everything else: a third of the puts with three replicas, on a
// quiet machine. An idle server pays 6 to 15 % more for it.
const procsPerCore = 2

// addProcs multiplies GOMAXPROCS by procsPerCore, unless the environment sets it. It must be called
// once per process, however many servers that has.
//
// A throttled process gets only as many as its CPU quota allows. More threads would use the
// quota up early in each period, and the kernel would stop them all for the rest of it.
func addProcs(throttled bool) {
	switch {
	case os.Getenv("GOMAXPROCS") != "":
	case !throttled:
		runtime.GOMAXPROCS(procsPerCore * runtime.GOMAXPROCS(0))
		if machine.Processors() == 1 {
			spareproc.Enable()
		}
	case runtime.GOMAXPROCS(0) > machine.Processors(): // the quota is a parent cgroup's, which Go does not read
		runtime.GOMAXPROCS(machine.Processors())
	}
}

// slowMonitor applies node.slow_monitor. A failure affects only latency.
func slowMonitor(log *logrus.Logger) {
	thread, err := sysmon.SlowDown()
	if err != nil {
		log.WithError(err).Info("node.slow_monitor has no effect on this system")
		return
	}
	log.WithField("thread", thread).Debug("slowed the monitor thread of the Go runtime")
}
