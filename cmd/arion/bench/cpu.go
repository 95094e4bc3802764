package bench

import (
	"os"
	"time"
)

// cpuUse is either a reading of the CPU clocks, taken at the time at, or the difference of two
// readings, which are wall apart. Times include user and system mode. A run takes its readings
// before the warm-up and at the end.
type cpuUse struct {
	client, servers, wall time.Duration
	at                    time.Time
}

// cpuTimes reads the clocks of this process and of the servers with the given process IDs, which
// must be on this machine and outlive the run.
func cpuTimes(servers []int) cpuUse {
	u := cpuUse{client: ProcessCPU(os.Getpid()), at: time.Now()}
	for _, pid := range servers {
		u.servers += ProcessCPU(pid)
	}
	return u
}

func (u cpuUse) since(before cpuUse) cpuUse {
	return cpuUse{client: u.client - before.client, servers: u.servers - before.servers, wall: u.at.Sub(before.at)}
}
