package rig

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sync/errgroup"
)

// Profile records each replica server for some whole seconds, and saves that as PREFIX.SERVER.KIND.
// The kind is "profile" for processor time, or "trace" for an execution trace.
func (c *Cluster) Profile(prefix, kind string, length time.Duration) error {
	var recording errgroup.Group
	for i, addr := range c.Addrs {
		recording.Go(func() error {
			data, err := fetch(fmt.Sprintf("%s/debug/pprof/%s?seconds=%.0f", addr, kind, length.Seconds()))
			if err != nil {
				return err
			}
			return os.WriteFile(prefix+"."+c.replicas[i].name+"."+kind, []byte(data), 0o644)
		})
	}
	return recording.Wait()
}
