package main

import (
	"fmt"
	"os"
	"runtime"
	"strconv"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/machine"
)

// The percentages of memory that a process takes by default. What is left holds the page cache,
// which counts against the limit of a cgroup too, and on a machine without a limit other programs.
const (
	ofLimit         = 75
	serverOfMachine = 50
	oneboxOfMachine = 25 // it runs beside somebody's work
)

// neighboursEnv names the variable that tells a server how many share its machine or cgroup, itself
// included. scripts/cluster.sh sets it.
const neighboursEnv = "ARION_SERVERS_PER_MACHINE"

// resources returns what this process may plan with. ofMachine is its percentage of a machine
// without a limit.
func resources(ofMachine config.Size) (config.Resources, error) {
	servers := 1
	if text := os.Getenv(neighboursEnv); text != "" {
		var err error
		if servers, err = strconv.Atoi(text); err != nil || servers < 1 {
			return config.Resources{}, fmt.Errorf("%s must be an integer of at least 1 (got %q)", neighboursEnv, text)
		}
	}
	bytes, limited := machine.Memory()
	percent := ofMachine
	if limited {
		percent = ofLimit
	}
	return config.Resources{
		Processors: max(machine.Processors()/servers, 1),
		Memory:     config.Size(bytes) * percent / 100 / config.Size(servers),
	}, nil
}

// loadFitted reads the settings, and derives from the machine those that are not given.
func loadFitted(file string, ofMachine config.Size) (*config.Config, error) {
	r, err := resources(ofMachine)
	if err != nil {
		return nil, err
	}
	return config.LoadFor(r, file, nil)
}

// logResources says what the process has found, and what follows from that and from the settings.
func logResources(log *logrus.Logger, cfg *config.Config, heap config.Size, hasStorage bool) {
	found, source := foundMemory()
	entry := log.WithFields(logrus.Fields{
		"processors": machine.Processors(), "gomaxprocs": runtime.GOMAXPROCS(0), "memory": found.String(), "memory_of": source,
		"node.memory": cfg.Node.Memory.String(), "go_heap_limit": heap.String(),
	})
	if hasStorage {
		entry = entry.WithFields(logrus.Fields{
			"replica.block_cache": cfg.Replica.BlockCache.String(), "replica.write_buffer": cfg.Replica.WriteBuffer.String(),
			"replica.background_jobs": cfg.Replica.BackgroundJobs,
		})
	}
	entry.Info("resources")
	if warning := memoryWarning(cfg, hasStorage); warning != "" {
		log.Warn(warning)
	}
}

// foundMemory returns the memory that the process has, and whether that is the machine's or a cgroup's.
func foundMemory() (_ config.Size, source string) {
	bytes, limited := machine.Memory()
	source = "machine"
	if limited {
		source = "cgroup"
	}
	return config.Size(bytes) / config.MB * config.MB, source
}

// memoryWarning is empty unless the settings allow more memory than there is.
func memoryWarning(cfg *config.Config, hasStorage bool) string {
	planned := cfg.Node.Memory
	if hasStorage {
		planned = max(planned, cfg.Replica.BlockCache)
	}
	if found, source := foundMemory(); found > 0 && planned > found {
		return fmt.Sprintf("the settings allow %s of memory, but the %s has only %s: the system may kill this process", planned, source, found)
	}
	return ""
}
