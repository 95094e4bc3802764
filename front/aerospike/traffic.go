package aerospike

import (
	"encoding/base64"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/row"
)

// The command types and result types for which traffic is counted, named as in Aerospike's statistics.
var (
	commandKinds = [...]string{"read", "write", "udf", "delete"}
	resultKinds  = [...]string{"success", "not_found", "filtered_out", "timeout", "error"}
)

const (
	kindRead = iota
	kindWrite
	kindFunction
	kindDelete // delete latencies are recorded as write latencies

	// latencyBuckets is the number of buckets in a latency histogram: below 1 ms, below 2 ms, below 4 ms and so
	// on, plus one overflow bucket.
	latencyBuckets = 18
	// latencyWindow is the minimum period that a reply to the latencies command covers.
	latencyWindow = 10 * time.Second
	// maxNotedSets is the maximum number of set names that are tracked per namespace, so that sets can still be
	// listed after they become empty.
	maxNotedSets = 4095
)

// tally holds the request counters and latency histograms of one table. Counting on a nil tally is a no-op.
type tally struct {
	singles, rows [len(commandKinds)][len(resultKinds)]atomic.Uint64
	latencies     [kindDelete][latencyBuckets]atomic.Uint64

	mu            sync.Mutex
	sets          map[string]bool // sets that contain or once contained records
	older, recent latencySample
}

type latencySample struct {
	at     time.Time
	counts [kindDelete][latencyBuckets]uint64
}

// tally returns the counters for the client requests that this node has received for a table.
func (f *Front) tally(table int32) *tally {
	return f.traffic.of(f.o.Inventory, table, func() *tally {
		return &tally{sets: map[string]bool{}, older: latencySample{at: time.Now()}, recent: latencySample{at: time.Now()}}
	})
}

// counted caches the tally that a session used for its last command, so that the next command does not have
// to take a lock.
type counted struct {
	table int32
	tally *tally
	set   string // the last set recorded in the tally
}

// tally returns the counters for the table of a finished command, or nil if the table is not on this node.
// After a successful write, it also records the name of the set.
func (s *session) tally(c *command) *tally {
	namespace := c.request.Fields.Get(aerospike.FieldNamespace)
	if namespace == nil {
		return nil
	}
	last, table := &s.counted, s.front.table(namespace)
	if table == 0 {
		return nil
	}
	if table != last.table {
		*last = counted{table: table, tally: s.front.tally(table)}
	}
	if c.writes() && string(c.set) != last.set && c.result() == aerospike.OK && string(c.set) != aerospike.MonitorSet {
		last.set = string(c.set)
		last.tally.noteSets(last.set)
	}
	return last.tally
}

func (t *tally) noteSets(sets ...string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, set := range sets {
		if len(t.sets) < maxNotedSets {
			t.sets[set] = true
		}
	}
}

func (t *tally) notedSets() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.sets))
}

// kinds returns the type and result of a finished command, as indexes into commandKinds and resultKinds.
func (c *command) kinds() (kind, result int) {
	switch {
	case c.calls:
		kind = kindFunction
	case c.write.Mode&kv.RemoveRecord != 0:
		kind = kindDelete
	case c.writes():
		kind = kindWrite
	}
	result = slices.Index([]uint8{aerospike.OK, aerospike.NotFound, row.FilteredOut, aerospike.Timeout}, c.result())
	if result < 0 || c.result() == aerospike.NotFound && (kind == kindWrite || kind == kindFunction) {
		result = len(resultKinds) - 1
	}
	return kind, result
}

func (t *tally) countSingle(c *command, took time.Duration) {
	if t == nil {
		return
	}
	kind, result := c.kinds()
	t.singles[kind][result].Add(1)
	if kind == kindDelete {
		kind = kindWrite
	}
	t.latencies[kind][min(bits.Len64(uint64(took.Milliseconds())), latencyBuckets-1)].Add(1)
}

func (t *tally) countRow(c *command) {
	if t != nil {
		kind, result := c.kinds()
		t.rows[kind][result].Add(1)
	}
}

// writeCounters writes the counters to b in the format of the info command namespace/NAME.
func (t *tally) writeCounters(b *strings.Builder) {
	for kind, command := range commandKinds {
		for i, result := range resultKinds {
			switch {
			case result == "not_found" && (kind == kindWrite || kind == kindFunction):
				continue
			case result == "success" && kind == kindFunction:
				result = "complete"
			}
			fmt.Fprintf(b, "client_%s_%s=%d;batch_sub_%[1]s_%[2]s=%[4]d;", command, result, t.singles[kind][i].Load(), t.rows[kind][i].Load())
		}
	}
}

// window returns the latency counts of a recent period, and the length of that period. The period starts at a
// sample of the counters that an earlier call saved, and ends at the given time.
func (t *tally) window(now time.Time) (since latencySample, span time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	sample := latencySample{at: now}
	for kind := range sample.counts {
		for i := range latencyBuckets {
			sample.counts[kind][i] = t.latencies[kind][i].Load()
		}
	}
	if now.Sub(t.recent.at) >= latencyWindow {
		t.older, t.recent = t.recent, sample
	}
	for kind := range sample.counts {
		for i := range latencyBuckets {
			since.counts[kind][i] = sample.counts[kind][i] - t.older.counts[kind][i]
		}
	}
	return since, now.Sub(t.older.at)
}

// latencies handles the latencies command. For each type of single-record command, it reports the rate and
// the percentage of commands that took at least 1 ms, 2 ms, 4 ms and so on.
func (s *session) latencies(v *view, q *question) string {
	var texts []string
	for i := range v.tables {
		sample, span := s.front.tally(v.tables[i].ID).window(time.Now())
		for kind := range sample.counts {
			name := fmt.Sprintf("{%s}-%s", v.tables[i].Name, commandKinds[kind])
			if wanted := q.keys["hist"]; wanted == "" || wanted == name {
				texts = append(texts, name+":"+latencyText(sample.counts[kind][:], span))
			}
		}
	}
	if texts == nil && q.keys["hist"] != "" {
		return argumentError("hist", "must be {NAMESPACE}-read, -write or -udf")
	}
	return strings.Join(texts, ";")
}

func latencyText(buckets []uint64, span time.Duration) string {
	var all uint64
	for _, n := range buckets {
		all += n
	}
	text, slower := fmt.Sprintf("msec,%.1f", float64(all)/max(span.Seconds(), 1)), all
	for _, n := range buckets[:len(buckets)-1] {
		slower -= n
		text += fmt.Sprintf(",%.2f", 100*float64(slower)/float64(max(all, 1)))
	}
	return text
}

// maxAgentBytes is the maximum length of a client's user agent string.
const maxAgentBytes = 256

// clients counts the open connections, including connections from other servers.
type clients struct {
	open atomic.Int64

	mu     sync.Mutex
	agents map[string]int // connection count by base64-encoded user agent
}

func (c *clients) leave(s *session) {
	c.open.Add(-1)
	if s.agent != "" {
		c.countAgent(s.agent, -1)
	}
}

func (c *clients) countAgent(agent string, by int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.agents == nil {
		c.agents = map[string]int{}
	}
	if c.agents[agent] += by; c.agents[agent] == 0 {
		delete(c.agents, agent)
	}
}

// setAgent records the client's user agent. It can be set only once per connection.
func (s *session) setAgent(_ *view, q *question) string {
	value := q.keys["value"]
	if s.agent != "" {
		return infoError(aerospike.Parameter, "already set")
	}
	if text, err := base64.StdEncoding.DecodeString(value); err != nil || len(text) == 0 || len(text) > maxAgentBytes {
		return argumentError("value", fmt.Sprintf("must be 1 to %d bytes, base64-encoded", maxAgentBytes))
	}
	s.agent = strings.Clone(value)
	s.front.clients.countAgent(s.agent, 1)
	return "ok"
}

func (s *session) listAgents(*view, *question) string {
	c := &s.front.clients
	c.mu.Lock()
	defer c.mu.Unlock()
	var texts []string
	for _, agent := range slices.Sorted(maps.Keys(c.agents)) {
		texts = append(texts, fmt.Sprintf("user-agent=%s:count=%d", agent, c.agents[agent]))
	}
	return strings.Join(texts, ";")
}
