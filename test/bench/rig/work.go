package rig

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// Work counts what the replica servers have done since they started. These counts are steadier than rates.
type Work struct {
	// ReadsAndWrites are system calls, on sockets and files.
	ReadsAndWrites float64
	Allocations    float64
}

// Work returns the present counts.
func (c *Cluster) Work() (w Work, err error) {
	w.Allocations, err = c.metric("go_memstats_mallocs_total")
	for _, s := range c.replicas {
		reads, errReads := procNumber(s.PID(), "io", "syscr")
		writes, errWrites := procNumber(s.PID(), "io", "syscw")
		w.ReadsAndWrites += float64(reads + writes)
		err = cmp.Or(err, errReads, errWrites)
	}
	return w, err
}

// metric adds up a metric without labels over the replica servers.
func (c *Cluster) metric(name string) (sum float64, err error) {
	for _, addr := range c.Addrs {
		text, err := fetch(addr + "/metrics")
		if err != nil {
			return 0, err
		}
		var value float64
		_, rest, _ := strings.Cut(text, "\n"+name+" ")
		if _, err := fmt.Sscan(rest, &value); err != nil {
			return 0, fmt.Errorf("metric %s of %s: %w", name, addr, err)
		}
		sum += value
	}
	return sum, nil
}

// LiveMemory returns the bytes of Go's heap and stacks that the replica servers need after a garbage collection.
func (c *Cluster) LiveMemory() (float64, error) {
	for _, addr := range c.Addrs {
		for range 2 { // the second collection empties the pools
			if _, err := fetch(addr + "/debug/pprof/heap?gc=1"); err != nil {
				return 0, err
			}
		}
	}
	heap, errHeap := c.metric("go_memstats_heap_alloc_bytes")
	stacks, errStacks := c.metric("go_memstats_stack_inuse_bytes")
	return heap + stacks, cmp.Or(errHeap, errStacks)
}

func fetch(page string) (string, error) {
	client := http.Client{Timeout: time.Minute}
	resp, err := client.Get("http://" + page)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", page, resp.Status)
	}
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}
