package aerospike

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// The planner compares indexes by counting their entries in one shard, without reading the records. Records are
// spread over the shards by a hash, so one shard is a fair sample. The counts are made in rounds with a growing limit,
// which keeps their cost proportional to the smallest count.

const (
	// firstProbe is the number of entries that the first round counts in each index.
	firstProbe = 128
	// probeGrowth is the factor by which each round raises that limit.
	probeGrowth = 6
	// maxProbed bounds the entries that one round counts in all indexes together.
	maxProbed = 1 << 16
	// askSmallest is the info command with which a server that has no replica lets another server count.
	askSmallest = "arion-smallest"
	// probeWait is how long a server waits for the answer to askSmallest.
	probeWait = 250 * time.Millisecond
)

// A lookup is the part of an index that a query would read.
type lookup struct {
	Index uint64
	Spans []bins.Span
}

// smallestLookup returns the position of the first lookup that has the fewest entries. It returns 0 if the entries
// cannot be counted, or if all lookups have too many.
func (s *session) smallestLookup(table int32, lookups []lookup) int {
	f := s.front
	if held := f.held(table); len(held) > 0 {
		return s.probe(held, lookups)
	}
	shards := f.o.Router.Shards(table)
	i := slices.IndexFunc(shards, func(shard route.Shard) bool { return shard.Leader != "" })
	if i < 0 {
		return 0
	}
	command := fmt.Sprintf("%s:table=%d;lookups=%s", askSmallest, table, asJSON(lookups))
	answer, _ := f.ask(shards[i].Leader, command, time.Now().Add(probeWait))
	position, err := strconv.Atoi(answer)
	if err != nil || position < 0 || position >= len(lookups) {
		return 0
	}
	return position
}

// tellSmallest handles askSmallest.
func (s *session) tellSmallest(_ *view, q *question) string {
	var lookups []lookup
	table, err := strconv.ParseInt(q.keys["table"], 10, 32)
	err = cmp.Or(err, json.Unmarshal([]byte(q.keys["lookups"]), &lookups))
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	held := s.front.held(int32(table))
	if len(held) == 0 {
		return unknownNamespace
	}
	return strconv.Itoa(s.probe(held, lookups))
}

// probe implements smallestLookup with the largest of the given replicas.
func (s *session) probe(held []inventory.Held, lookups []lookup) int {
	p := &prober{anyCaller: anyCaller{session: s}}
	p.replica = slices.MaxFunc(held, func(a, b inventory.Held) int {
		return cmp.Compare(a.Slots.To-a.Slots.From, b.Slots.To-b.Slots.From)
	})
	p.pass.Bind(s.front.o.Gate, p)
	for limit := firstProbe; len(lookups) > 0 && limit*len(lookups) <= maxProbed; limit *= probeGrowth {
		best, fewest := -1, limit
		for i, l := range lookups {
			count, ok := p.count(l, fewest)
			if !ok {
				return 0
			}
			if count < fewest {
				best, fewest = i, count
			}
		}
		if best >= 0 {
			return best
		}
	}
	return 0
}

// prober counts index entries in one replica, leader or follower. It is the gate.Caller of those reads.
type prober struct {
	anyCaller
	replica inventory.Held
	pass    gate.Pass
	find    kv.Find
	status  kv.Status
}

// count returns the number of entries of a lookup. Once it has reached limit, it stops at the next live record.
func (p *prober) count(l lookup, limit int) (count int, ok bool) {
	p.find = kv.Find{
		Slots: p.replica.Slots, Index: l.Index, Want: kv.Want{NoValues: true, MaxRows: 1},
		// Only an entry that is wanted has its record read, and that record then fills the page.
		Wants: func(_, _ []byte) bool {
			count++
			return count >= limit
		},
		Where: func(_, _ []byte, _ *kv.Record) bool { return true },
	}
	for i := 0; i < len(l.Spans) && count < limit; i++ {
		p.find.Lower, p.find.Upper = l.Spans[i].Lower, l.Spans[i].Upper
		p.session.running.Add(1)
		p.pass.Enter(gate.Request{
			Op: load.Scan, Table: p.replica.Table, Model: setting.ModelBins, Slots: p.replica.Slots,
			Stale: true, Stage: gate.Free, Who: auth.Server,
		}, time.Now())
		p.session.running.Wait()
		if p.refusal != nil || (p.status != kv.OK && p.status != kv.Incomplete) {
			return 0, false
		}
	}
	return count, true
}

// Query implements gate.Caller.
func (p *prober) Query(key.Slots) (kv.Query, error) { return &p.find, nil }

// Rows implements gate.Caller.
func (p *prober) Rows(rows kv.Rows) {
	p.status = rows.Status
	rows.Release()
}
