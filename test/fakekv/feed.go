package fakekv

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// Feed answers those who follow the changes of a table. It has records of its own, apart from
// those that clients write. Each change is one version, and each page has one change or record.
type Feed struct {
	mu      sync.Mutex
	history uint64
	log     []feed.Change          // version i+1 at i
	records map[string]feed.Change // by stored key
	ends    []uint32               // of the shards, ascending
	model   setting.Model
	ahead   time.Duration // of the servers' clock
}

// feedLatency is how long an answer takes. It stands in for the server's wait for changes.
const feedLatency = 10 * time.Millisecond

// Feed replaces the change feed of a table by one that the test writes, in one shard.
func (c *Cluster) Feed(table string, model setting.Model) *Feed {
	f := &Feed{history: 1, records: map[string]feed.Change{}, ends: []uint32{key.SlotCount}, model: model}
	c.Script(Match{RPC: frame.RPCArionChanges, Table: table}, 0, Action{Delay: feedLatency, Answer: f.answer})
	return f
}

// Put writes a record.
func (f *Feed) Put(hashKey, sortKey, value string) {
	f.Append(feed.Change{Kind: feed.Put, Key: key.AppendStored(nil, []byte(hashKey), []byte(sortKey)), Value: []byte(value)})
}

// Remove deletes one.
func (f *Feed) Remove(hashKey, sortKey string) {
	f.Append(feed.Change{Kind: feed.Remove, Key: key.AppendStored(nil, []byte(hashKey), []byte(sortKey))})
}

// Wipe deletes the records that a rule matches.
func (f *Feed) Wipe(rule kv.WipeRule) {
	f.Append(feed.Change{Kind: feed.Wipe, Key: rule.AppendTo(nil), Slots: key.AllSlots})
}

// Append makes a change, now.
func (f *Feed) Append(c feed.Change) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c.TimeMS, c.Ends = uint64(time.Now().Add(f.ahead).UnixMilli()), true
	f.log = append(f.log, c)
	switch c.Kind {
	case feed.Put:
		f.records[string(c.Key)] = c
	case feed.Remove:
		delete(f.records, string(c.Key))
	case feed.Wipe:
		rule, _ := kv.DecodeWipeRule(c.Key)
		maps.DeleteFunc(f.records, func(_ string, r feed.Change) bool {
			_, _, sortKey, _ := key.DecodeStored(r.Key)
			return rule.Matches(sortKey, r.TimeMS)
		})
	}
}

// Split lets a new shard begin at a slot. All shards tell all changes, as real ones do with
// those from before their split.
func (f *Feed) Split(slot uint32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ends = append(f.ends, slot)
	slices.Sort(f.ends)
}

// SetClockAhead makes the servers' clock differ from that of their clients.
func (f *Feed) SetClockAhead(by time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ahead = by
}

// LoseHistory makes all cursors invalid.
func (f *Feed) LoseHistory() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.history++
}

func (f *Feed) answer(_ *Node, args []byte) frame.Message {
	q := arion.NewChangesRequest()
	if frame.Decode(args, q) != nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	shard, _ := slices.BinarySearch(f.ends, uint32(q.Slot)+1)
	out := &arion.ChangesResponse{Err: errName(code.OK), History: int64(f.history), Version: int64(len(f.log)),
		UntilMs: time.Now().Add(f.ahead).UnixMilli(), EndSlot: int32(f.ends[shard]), Model: int32(f.model)}
	switch {
	case q.History == 0:
	case q.History != out.History:
		out.Err = errName(code.InvalidVersion)
	case q.Copy:
		out.Page, out.CopyNext = f.copyLocked(key.Slots{From: uint32(q.Slot), To: f.ends[shard]}, string(q.CopyFrom))
	case q.Version < out.Version:
		c := f.log[q.Version]
		out.Version, out.UntilMs = q.Version+1, int64(c.TimeMS)
		out.Page = c.AppendTo(nil, uint64(out.Version))
	}
	return matching(q, out)
}

func (f *Feed) copyLocked(slots key.Slots, from string) (page, next []byte) {
	for _, k := range slices.Sorted(maps.Keys(f.records)) {
		if r := f.records[k]; k >= from && slots.Owns(r.Key) {
			version := len(f.log)
			for string(f.log[version-1].Key) != k {
				version--
			}
			return r.AppendTo(nil, uint64(version)), []byte(k + "\x00")
		}
	}
	return nil, nil
}
