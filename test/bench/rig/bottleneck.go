package rig

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/exp/trace"
	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/cmd/arion/bench"
)

// A Bottleneck describes the goroutine of a server that uses the most processor time.
type Bottleneck struct {
	Function string // the goroutine's outermost function in Arion
	// Goroutine and Server are the average numbers of processors that the goroutine and the whole server have used.
	Goroutine, Server float64
}

// FindBottleneck records a replica server for some whole seconds. A profile does not say which goroutine a sample
// belongs to, but an execution trace that is taken beside it does.
func (c *Cluster) FindBottleneck(addr string, length time.Duration) (Bottleneck, error) {
	i := slices.Index(c.Addrs, addr)
	if i < 0 {
		return Bottleneck{}, fmt.Errorf("%q is not a replica server", addr)
	}
	page := func(kind string) (string, error) {
		return fetch(fmt.Sprintf("%s/debug/pprof/%s?seconds=%.0f", addr, kind, length.Seconds()))
	}
	var profiling errgroup.Group
	profiling.Go(func() error {
		_, err := page("profile")
		return err
	})
	began, usedBefore := time.Now(), bench.ProcessCPU(c.replicas[i].PID())
	recorded, err := page("trace")
	used := (bench.ProcessCPU(c.replicas[i].PID()) - usedBefore).Seconds() / time.Since(began).Seconds()
	err = errors.Join(err, profiling.Wait())
	if err != nil {
		return Bottleneck{}, err
	}
	function, share, err := busiestGoroutine(strings.NewReader(recorded))
	return Bottleneck{Function: function, Goroutine: share * used, Server: used}, err
}

// busiestGoroutine returns the goroutine that has the largest share of the samples in an execution trace.
func busiestGoroutine(recorded io.Reader) (function string, share float64, err error) {
	events, err := trace.NewReader(recorded)
	if err != nil {
		return "", 0, err
	}
	samples := map[trace.GoID]int{}
	var all, most int
	for {
		event, err := events.ReadEvent()
		switch {
		case errors.Is(err, io.EOF) && most == 0:
			return "", 0, errors.New("the trace has no samples of processor time")
		case errors.Is(err, io.EOF):
			return function, float64(most) / float64(all), nil
		case err != nil:
			return "", 0, err
		case event.Kind() != trace.EventStackSample:
			continue
		}
		all++
		id := event.Goroutine()
		samples[id]++
		if id == trace.NoGoroutine || samples[id] <= most {
			continue
		}
		most = samples[id]
		for frame := range event.Stack().Frames() {
			if strings.HasPrefix(frame.Func, "github.com/arionkv/") {
				function = path.Base(frame.Func)
			}
		}
	}
}
