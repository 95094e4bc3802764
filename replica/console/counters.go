package console

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/arionkv/arion/replica/load"
)

// counter is one figure under its old Pegasus name.
type counter struct {
	Name  string  `json:"name"`
	Type  string  `json:"type"`
	Value float64 `json:"value"`
}

const (
	typeNumber = "NUMBER"
	typeRate   = "RATE"
	megabyte   = 1 << 20
)

// counters returns the handler for one of the perf-counters commands, which differ only in how an
// argument is matched against counter names. Without arguments all counters are listed.
func (c *Console) counters(match func(name, text string) bool) func([]string) (string, error) {
	return func(args []string) (string, error) {
		now := time.Now()
		reply := struct {
			Result    string    `json:"result"`
			Timestamp int64     `json:"timestamp"`
			Time      string    `json:"timestamp_str"`
			Counters  []counter `json:"counters"`
		}{"OK", now.Unix(), now.Format(time.DateTime), []counter{}}
		for _, x := range c.allCounters(now) {
			if len(args) == 0 || slices.ContainsFunc(args, func(text string) bool { return match(x.Name, text) }) {
				reply.Counters = append(reply.Counters, x)
			}
		}
		return asText(json.Marshal(reply))
	}
}

func (c *Console) allCounters(now time.Time) []counter {
	all := c.nodeCounters()
	replicas, _ := c.replicas(nil)
	for _, r := range replicas {
		all = append(all, replicaCounters(r, now)...)
	}
	return all
}

func (c *Console) nodeCounters() []counter {
	capacity, available := c.o.Host.Space()
	ratio := float64(100 * available / max(capacity, 1))
	virtual, resident := processMemory()
	cache, memtables := c.shared()
	const stub, server, app = "replica*eon.replica_stub*", "replica*server*", "replica*app.pegasus*"
	number := func(name string, v float64) counter { return counter{name, typeNumber, v} }
	return []counter{
		number(stub+"disk.capacity.total(MB)", float64(capacity/megabyte)),
		number(stub+"disk.available.total(MB)", float64(available/megabyte)),
		number(stub+"disk.available.total.ratio", ratio),
		number(server+"memused.virt(MB)", float64(virtual/megabyte)),
		number(server+"memused.res(MB)", float64(resident/megabyte)),
		number(app+"rdb.block_cache.memory_usage", float64(cache)),
		number(app+"rdb.write_buffer_manager.memory_usage", float64(memtables)),
	}
}

// shared returns the bytes of block cache and memtables across the node's engines, or zeros if
// unknown.
func (c *Console) shared() (cache, memtables uint64) {
	if c.o.Memory == nil {
		return 0, 0
	}
	return c.o.Memory.SharedBytes()
}

// processMemory reads virtual and resident bytes; zeros where /proc lacks them.
func processMemory() (virtual, resident int64) {
	pages, _ := os.ReadFile("/proc/self/statm")
	_, _ = fmt.Sscan(string(pages), &virtual, &resident)
	return virtual * int64(os.Getpagesize()), resident * int64(os.Getpagesize())
}

// replicaCounters returns the counters that Pegasus's tools sum per table and node. The tools know
// only partitions, so a shard's figures appear under its first partition.
func replicaCounters(r shown, now time.Time) (out []counter) {
	rates := r.Load.Rates(now)
	partition := fmt.Sprintf("%d.%d", r.Table().RouteID(), r.FirstPartition()) // tools look for its leader
	add := func(metric, kind string, v float64) {
		out = append(out, counter{"replica*app.pegasus*" + metric + "@" + partition, kind, v})
	}
	for _, o := range []load.Op{
		load.Get, load.MultiGet, load.BatchGet, load.Put, load.MultiPut, load.Remove, load.MultiRemove,
		load.Incr, load.CheckAndSet, load.CheckAndMutate,
	} {
		add(o.String()+"_qps", typeRate, rates.Requests[o])
		add(o.String()+"_bytes", typeRate, rates.Bytes[o])
	}
	add("scan_qps", typeRate, rates.Requests[load.GetScanner]+rates.Requests[load.Scan])
	add("scan_bytes", typeRate, rates.Bytes[load.GetScanner]+rates.Bytes[load.Scan])
	if eng, err := r.Acquire(); err == nil {
		st := eng.Stats()
		eng.Release()
		add("disk.storage.sst(MB)", typeNumber, float64(st.SizeBytes)/megabyte)
		add("disk.storage.sst.count", typeNumber, float64(st.TableFiles))
		add("rdb.estimate_num_keys", typeNumber, float64(st.EstimatedKeys))
		add("rdb.memtable.memory_usage", typeNumber, float64(st.MemtableBytes))
		add("rdb.index_and_filter_blocks.memory_usage", typeNumber, float64(st.TableReaderBytes))
	}
	return out
}
