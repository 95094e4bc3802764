package apply

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/record"
)

// oxiaShard is a model of what the Oxia protocol prescribes for the writes of one shard. It shares no code
// with the implementation, not even the order of keys.
type oxiaShard struct {
	records  map[string]oxiaRecord
	sessions map[int64]bool
	next     int64
	events   map[string]oxiaEvent // of the current request; the last one of a key wins
	nowMS    uint64
}

type oxiaRecord struct {
	value, identity                 string
	version, modifications, session int64
	createdMS, modifiedMS           uint64
}

type oxiaEvent struct {
	what    kv.What
	version int64
	end     string
}

// oxiaLess puts keys with fewer slashes first, and counts a slash as the largest byte.
func oxiaLess(a, b string) bool {
	if x, y := strings.Count(a, "/"), strings.Count(b, "/"); x != y {
		return x < y
	}
	return strings.ReplaceAll(a, "/", "\xff") < strings.ReplaceAll(b, "/", "\xff")
}

func plainKey(ordered []byte) string { return string(key.AppendUnordered(nil, ordered)) }

func (m *oxiaShard) step(s *kv.Step) kv.Status {
	switch k := plainKey(s.Key); s.Act {
	case kv.ActPut:
		return m.put(k, s)
	case kv.ActAppend:
		return m.put(fmt.Sprintf("%s-%020d", k, m.highest(k)+s.Deltas[0]), s)
	case kv.ActRemove:
		return m.remove(k, s.If)
	case kv.ActRemoveRange:
		end := plainKey(s.End)
		maps.DeleteFunc(m.records, func(x string, _ oxiaRecord) bool { return !oxiaLess(x, k) && oxiaLess(x, end) })
		m.events[k] = oxiaEvent{what: kv.RemovedRange, end: end}
	case kv.ActOpenSession:
		m.sessions[m.next] = true
		m.next++
	case kv.ActCloseSession:
		return m.closeSession(s.Session)
	}
	return kv.OK
}

func (m *oxiaShard) put(k string, s *kv.Step) kv.Status {
	old, exists := m.records[k]
	switch {
	case s.Session >= 0 && !m.sessions[s.Session]:
		return kv.NoOwner
	case s.If == -1 && exists, s.If >= 0 && (!exists || old.version != s.If):
		return kv.Unmet
	}
	rec, what := oxiaRecord{string(s.Value), string(s.Identity), m.next, 0, s.Session, m.nowMS, m.nowMS}, kv.Created
	if m.next++; exists {
		rec.modifications, rec.createdMS, what = old.modifications+1, old.createdMS, kv.Modified
	}
	m.records[k], m.events[k] = rec, oxiaEvent{what: what, version: rec.version}
	return kv.OK
}

func (m *oxiaShard) highest(sequence string) (n uint64) {
	for k := range m.records {
		if digits, ok := strings.CutPrefix(k, sequence+"-"); ok {
			part, _ := strconv.ParseUint(digits, 10, 64)
			n = max(n, part)
		}
	}
	return n
}

func (m *oxiaShard) remove(k string, expected int64) kv.Status {
	switch old, exists := m.records[k]; {
	case !exists && expected < 0:
		return kv.NotFound
	case !exists, expected != kv.IfWhatever && expected != old.version:
		return kv.Unmet
	}
	delete(m.records, k)
	m.events[k] = oxiaEvent{what: kv.Removed}
	return kv.OK
}

func (m *oxiaShard) closeSession(id int64) kv.Status {
	if !m.sessions[id] {
		return kv.NotFound
	}
	delete(m.sessions, id)
	for k, rec := range m.records {
		if rec.session == id {
			m.remove(k, kv.IfWhatever)
		}
	}
	return kv.OK
}

// draw makes a step whose version and session are often those that exist.
func (m *oxiaShard) draw(h *history) kv.Step {
	keys := []string{"", "a", "b", "z", "ab/x", "a/x", "/a", "a/b/c"}
	k, session := oneOf(h, keys...), oneOf(h, append(slices.Sorted(maps.Keys(m.sessions)), h.Int64N(m.next+1))...)
	s := plainStep(kv.ActPut, k)
	s.If, s.Session = oneOf(h, kv.IfWhatever, kv.IfWhatever, kv.IfNew, m.records[k].version, m.next), oneOf(h, kv.NoSession, session)
	s.Value, s.Identity = fmt.Append(nil, h.IntN(100)), []byte(oneOf(h, "", "me", "you"))
	switch h.IntN(12) {
	case 0:
		return kv.Step{Act: kv.ActOpenSession, Timeout: 2000}
	case 1:
		return kv.Step{Act: kv.ActCloseSession, Session: session}
	case 2:
		return rangeStep(k, oneOf(h, keys...))
	case 3:
		s.Act, s.If, s.Deltas = kv.ActAppend, kv.IfWhatever, []uint64{1 + h.Uint64N(3)}
	case 4, 5:
		s.Act = kv.ActRemove
	}
	return s
}

func (r *replica) oxiaRecords(partition uint16) map[string]oxiaRecord {
	all := map[string]oxiaRecord{}
	r.eachRow(key.AppendRow(nil, partition, key.RowRecord), key.RowEnd(partition, key.RowRecord), func(k []byte, h record.Header, stored []byte) {
		st, value, err := kv.CutStamps(stored)
		require.NoError(r.t, err)
		require.Zero(r.t, h.Expire, "the table's default TTL does not apply")
		all[plainKey(k[key.RowPrefixLen:])] = oxiaRecord{string(value), string(st.Identity), st.Version, st.Modifications, st.Session, st.CreatedMS, h.WriteTimeMS}
	})
	return all
}

func (r *replica) oxiaEvents(partition uint16, position uint64) map[string]oxiaEvent {
	stored, _, err := r.engine.Get(key.AppendNumbered(nil, partition, key.RowChange, position), nil)
	require.NoError(r.t, err)
	h, rest, err := record.Decode(stored)
	require.NoError(r.t, err, "every request makes a batch, if only an empty one")
	require.Equal(r.t, r.State().ClockSec()+3600, h.Expire, "notifications are kept for an hour")
	all := map[string]oxiaEvent{}
	for len(rest) > 0 {
		var e kv.Event
		e, rest, err = kv.CutEvent(rest)
		require.NoError(r.t, err)
		require.NotContains(r.t, all, plainKey(e.Key))
		all[plainKey(e.Key)] = oxiaEvent{e.What, e.Version, plainKey(e.End)}
	}
	return all
}

// Two neighboring partitions share a shard, and must know nothing of each other.
func TestOrderedWritesAgainstAModel(t *testing.T) {
	h, r, seen := &history{Rand: rand.New(rand.NewPCG(2, 3)), ms: stampAt(now)}, newReplica(t), map[kv.Status]int{}
	var models [2]oxiaShard
	for i := range models {
		models[i] = oxiaShard{records: map[string]oxiaRecord{}, sessions: map[int64]bool{}}
	}
	for request := range uint64(400) {
		u := &kv.Update{Partition: uint16(request % 2)}
		m := &models[u.Partition]
		m.nowMS, m.events = h.ms+7*request, map[string]oxiaEvent{}
		var want []kv.Status
		for i := range 1 + h.IntN(6) {
			u.Steps = append(u.Steps, m.draw(h))
			want = append(want, m.step(&u.Steps[i]))
		}
		out := r.run(entry(command.Header{StampMS: m.nowMS, DefaultTTL: 5}, u))[0]
		for i, status := range want {
			require.Equal(t, status, out.Steps[i].Status, "request %d: %+v", request, u.Steps[i])
			seen[status]++
		}
		require.Equal(t, m.records, r.oxiaRecords(u.Partition), "request %d", request)
		require.Equal(t, m.events, r.oxiaEvents(u.Partition, request/2+1), "request %d", request)
	}
	require.Len(t, seen, 4, "every status was met")
}
