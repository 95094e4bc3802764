package apply

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// A bulk load is one write of many records, which were put into files before its entry existed. Their
// versions are reserved, see State.PlanLoad, and their time is filled in when they are read, see
// Loads.SetTime. docs/design/0023-bulk-load.md has the whole.

const (
	// loadVersions is how many versions a load reserves.
	loadVersions = 1 << 32
	// maxLoadTimes bounds the ingestion times that are kept, enough for ten years of nightly loads.
	// Records of older loads report the time at which their load started.
	maxLoadTimes = 4096
)

// loadsKey holds Loads: the fields of LastLoad, then of each loadTime, big endian.
var loadsKey = internalKey("load")

// Loads is what a shard knows of its bulk loads. It never changes; nil is none.
type Loads struct {
	LastLoad
	times []loadTime // ascending by version
}

// LastLoad is the newest of the Loads.
type LastLoad struct {
	// ID is that of the last load that was ingested or given up, and Slots are those for which it was.
	ID    uint64
	Slots key.Slots
	// The rest is of the last entry that ingested: its place in the log, and see command.Load.
	Index, Version, ChangesBytes uint64
}

// loadTime maps the highest version of a bulk load to the timestamp of the entry that ingested it.
type loadTime struct{ Version, StampMS uint64 }

// LoadEnded reports whether no entry can ingest the load with this id any more. Slots count because
// a split that is tried again hands on the state of a parent that may have loaded its own half since.
func (s State) LoadEnded(id uint64) bool {
	return s.Loads != nil && (id < s.Loads.ID || id == s.Loads.ID && s.Loads.Slots.Holds(s.Slots))
}

// PlanLoad says how files are to be staged. It reserves the next whole block of versions, so writes
// change the plan only once in loadVersions entries.
func (s State) PlanLoad(id uint64) command.LoadPlan {
	return command.LoadPlan{ID: id, Version: (s.Version()/loadVersions + 2) * loadVersions, Slots: s.Slots, Follow: s.ChangesFrom > 0}
}

// Ingests reports whether the next entry takes staged files in. Then it must be a run of its own, whose
// batch is ingested with them: it has only puts, in order. Files of another plan are staged anew.
func (s State) Ingests(e command.Entry) (command.Load, bool) {
	l, err := command.DecodeLoad(e.Body)
	if err != nil || AwaitsBase(s.Version(), e.Level) { // the base makes the planned versions obsolete
		return l, false
	}
	return l, !s.LoadEnded(l.Plan.ID) && l.Plan == s.PlanLoad(l.Plan.ID) && l.Plan.Follow == e.Follow
}

// bulkLoad records in the state that a load was ingested or given up; package shard ingests the
// files. On ingestion the shard's version jumps to the one that the plan reserved. An entry with an
// outdated plan is ignored.
func (o *op) bulkLoad(e command.Entry) {
	st := &o.state
	// Package shard has asked Ingests before this entry was applied. Ask with the same index, so
	// that both come to the same answer.
	before := *st
	before.AppliedIndex = o.previous
	l, ingests := before.Ingests(e)
	if !ingests && (!l.GivesUp() || st.LoadEnded(l.Plan.ID)) {
		return
	}
	next := *cmp.Or(st.Loads, &Loads{})
	next.ID, next.Slots = l.Plan.ID, st.Slots
	if ingests {
		o.version, st.Base = l.Plan.Version, l.Plan.Version-st.AppliedIndex
		st.ChangesBytes += l.ChangesBytes
		next.Index, next.Version, next.ChangesBytes = st.AppliedIndex, o.version, l.ChangesBytes
		next.times = slices.Concat(next.times[max(0, len(next.times)+1-maxLoadTimes):], []loadTime{{o.version, o.stampMS}})
		o.facts.forget()
		o.searchAnew()
		if st.Indexes.OfFields() {
			o.setIndexes(st.Indexes.Unbuilt())
		}
		st.Deferred = st.Deferred.Mixed()
	}
	st.Loads = &next
	next.appendTo(o.batch)
}

// SetTime patches a bulk-loaded record or feed row in place with the time of the entry that
// ingested it. The files carry the earlier start time of the load. With that time, a loaded record
// would overwrite a newer write here but lose against it in a duplicated cluster.
func (l *Loads) SetTime(key, stored []byte) {
	if version, ok := ChangesVersion(key); ok {
		if ms, loaded := l.TimeOf(version); loaded {
			feed.SetStamp(stored, ms)
		}
	} else if len(stored) >= record.HeaderLen && !bytes.HasPrefix(key, engine.InternalPrefix) {
		if ms, loaded := l.TimeOf(record.IndexOf(stored)); loaded {
			record.SetWriteTime(stored, ms)
		}
	}
}

// TimeOf returns the time of the load whose reserved block contains version, if there is one.
func (l *Loads) TimeOf(version uint64) (ms uint64, loaded bool) {
	i, _ := slices.BinarySearchFunc(l.times, version, func(t loadTime, v uint64) int { return cmp.Compare(t.Version, v) })
	if i == len(l.times) || l.times[i].Version-version >= loadVersions/2 { // the lower half is a margin
		return 0, false
	}
	return l.times[i].StampMS, true
}

// ForgetBulkLoad is for a table that begins with the data of another, whose loads have other ids.
func ForgetBulkLoad(b *engine.Batch, st *State) {
	if st.Loads != nil {
		st.Loads = &Loads{times: st.Loads.times}
		st.Loads.appendTo(b)
	}
}

func (l *Loads) appendTo(b *engine.Batch) {
	value, _ := binary.Append(nil, binary.BigEndian, l.LastLoad) // all fields have a fixed size
	value, _ = binary.Append(value, binary.BigEndian, l.times)
	b.PutHeader(loadsKey, record.Header{}, value)
}

func decodeLoads(value []byte) (*Loads, error) {
	l, each := new(Loads), binary.Size(loadTime{})
	n, err := binary.Decode(value, binary.BigEndian, &l.LastLoad)
	if err != nil || (len(value)-n)%each != 0 {
		return nil, fmt.Errorf("%d bytes are not a valid list of bulk loads", len(value))
	}
	l.times = make([]loadTime, (len(value)-n)/each)
	_, err = binary.Decode(value[n:], binary.BigEndian, l.times)
	return l, err
}
