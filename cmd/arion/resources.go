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

// The default memory budget of a process, as a percentage of its cgroup limit or, without such a limit, of the
// machine's memory. The rest is left for the page cache, which also counts against a cgroup's limit, and for
// other programs on the machine.
const (
	ofLimit         = 75
	serverOfMachine = 50
	oneboxOfMachine = 25 // a onebox shares the machine with a developer's other programs
)

// neighboursEnv is the environment variable that holds the number of servers sharing this machine or cgroup,
// including this one. scripts/cluster.sh sets it.
const neighboursEnv = "ARION_SERVERS_PER_MACHINE"

// resources returns the processors and memory available to this process. If the process has no cgroup memory
// limit, the ofMachine argument specifies what percentage of the machine's memory may be used.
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

// loadFitted loads the configuration. The defaults of omitted settings are derived from the machine's processors
// and memory.
func loadFitted(file string, ofMachine config.Size) (*config.Config, error) {
	r, err := resources(ofMachine)
	if err != nil {
		return nil, err
	}
	return config.LoadFor(r, file, nil)
}

// logResources logs the detected processors and memory, and the resulting memory and background job settings.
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

// foundMemory returns the memory available to the process. source is "machine" or "cgroup".
func foundMemory() (_ config.Size, source string) {
	bytes, limited := machine.Memory()
	source = "machine"
	if limited {
		source = "cgroup"
	}
	return config.Size(bytes) / config.MB * config.MB, source
}

// memoryWarning returns a warning if the settings allow more memory than is available, and "" otherwise.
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
