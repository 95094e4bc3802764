package oxia

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// model is a shard as Oxia's protocol describes it. It shares no code with the server.
type model struct {
	natural  bool
	records  map[string]modelRecord
	sessions []int64
	next     int64                         // version id
	events   map[string]*wire.Notification // of the present request
}

type modelRecord struct {
	put     *wire.PutRequest
	version *wire.Version // without times
}

func (m *model) compare(a, b string) int {
	if m.natural {
		return cmp.Compare(a, b)
	}
	level := func(k string) int {
		if strings.HasSuffix(k, "//") {
			return strings.Count(k, "/") - 1
		}
		return strings.Count(k, "/")
	}
	return cmp.Or(level(a)-level(b), cmp.Compare(strings.ReplaceAll(a, "/", "\xff"), strings.ReplaceAll(b, "/", "\xff")))
}

func (m *model) keys() []string { return slices.SortedFunc(maps.Keys(m.records), m.compare) }

func (m *model) within(k, start, end string) bool {
	return m.compare(start, k) <= 0 && m.compare(k, end) < 0
}

func (m *model) hasVersion(k string, expected *int64) bool {
	r, exists := m.records[k]
	return expected == nil || *expected == -1 && !exists || exists && r.version.VersionId == *expected
}

func (m *model) nextInSequence(name string, delta uint64) string {
	var last uint64
	for k := range m.records {
		if digits, ok := strings.CutPrefix(k, name+"-"); ok && len(digits) == 20 {
			n, _ := strconv.ParseUint(digits, 10, 64)
			last = max(last, n)
		}
	}
	return fmt.Sprintf("%s-%020d", name, last+delta)
}

func (m *model) put(p *wire.PutRequest) *wire.PutResponse {
	k, out := p.Key, &wire.PutResponse{}
	if len(p.SequenceKeyDelta) > 0 {
		k = m.nextInSequence(p.Key, p.SequenceKeyDelta[0])
		out.Key = &k
	}
	switch {
	case p.SessionId != nil && !slices.Contains(m.sessions, *p.SessionId):
		return &wire.PutResponse{Status: wire.Status_SESSION_DOES_NOT_EXIST}
	case !m.hasVersion(k, p.ExpectedVersionId):
		return &wire.PutResponse{Status: wire.Status_UNEXPECTED_VERSION_ID}
	}
	out.Version = &wire.Version{VersionId: m.next, SessionId: p.SessionId, ClientIdentity: p.ClientIdentity}
	m.events[k] = &wire.Notification{Type: wire.NotificationType_KEY_CREATED, VersionId: new(m.next)}
	if old, exists := m.records[k]; exists {
		out.Version.ModificationsCount = old.version.ModificationsCount + 1
		m.events[k].Type = wire.NotificationType_KEY_MODIFIED
	}
	m.records[k] = modelRecord{p, out.Version}
	m.next++
	return out
}

func (m *model) remove(k string, expected *int64) wire.Status {
	switch _, exists := m.records[k]; {
	case !m.hasVersion(k, expected):
		return wire.Status_UNEXPECTED_VERSION_ID
	case !exists:
		return wire.Status_KEY_NOT_FOUND
	}
	delete(m.records, k)
	m.events[k] = &wire.Notification{Type: wire.NotificationType_KEY_DELETED}
	return wire.Status_OK
}

func (m *model) write(q *wire.WriteRequest) *wire.WriteResponse {
	out := &wire.WriteResponse{}
	for _, p := range q.Puts {
		out.Puts = append(out.Puts, m.put(p))
	}
	for _, d := range q.Deletes {
		out.Deletes = append(out.Deletes, &wire.DeleteResponse{Status: m.remove(d.Key, d.ExpectedVersionId)})
	}
	for _, r := range q.DeleteRanges {
		maps.DeleteFunc(m.records, func(k string, _ modelRecord) bool { return m.within(k, r.StartInclusive, r.EndExclusive) })
		m.events[r.StartInclusive] = &wire.Notification{Type: wire.NotificationType_KEY_RANGE_DELETED, KeyRangeLast: &r.EndExclusive}
		out.DeleteRanges = append(out.DeleteRanges, &wire.DeleteRangeResponse{})
	}
	return out
}

func (m *model) endOldestSession() {
	for k, r := range m.records {
		if id := r.put.SessionId; id != nil && *id == m.sessions[0] {
			m.remove(k, nil)
		}
	}
	m.sessions = m.sessions[1:]
}

// takeBatch returns the notifications of the last request.
func (m *model) takeBatch() *wire.NotificationBatch {
	b := &wire.NotificationBatch{}
	for _, k := range slices.Sorted(maps.Keys(m.events)) {
		b.Notifications = append(b.Notifications, &wire.NotificationEntry{Key: &k, Value: m.events[k]})
	}
	clear(m.events)
	return b
}

// entries are pairs of the key that is searched and the primary key, in order.
func (m *model) entries(index *string) (all [][2]string) {
	for _, k := range m.keys() {
		if index == nil {
			all = append(all, [2]string{k, k})
		}
		for _, x := range m.records[k].put.SecondaryIndexes {
			if index != nil && x.IndexName == *index {
				all = append(all, [2]string{x.SecondaryKey, k})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b [2]string) int { return m.compare(a[0], b[0]) })
	return slices.Compact(all)
}

func (m *model) list(b bounds) (keys []string) {
	for _, e := range m.entries(b.index) {
		open := b.end == "" && b.index == nil && !b.inclusive
		if m.compare(b.start, e[0]) <= 0 && (open || m.compare(e[0], b.end) < 0 || b.inclusive && e[0] == b.end) {
			keys = append(keys, e[1])
		}
	}
	return keys
}

func (m *model) get(g *wire.GetRequest) *wire.GetResponse {
	all := m.entries(g.SecondaryIndexName)
	by := g.ComparisonType
	if by == wire.KeyComparisonType_FLOOR && slices.ContainsFunc(all, func(e [2]string) bool { return e[0] == g.Key }) {
		by = wire.KeyComparisonType_EQUAL // the first of them
	}
	if by == wire.KeyComparisonType_FLOOR || by == wire.KeyComparisonType_LOWER {
		slices.Reverse(all)
	}
	i := slices.IndexFunc(all, func(e [2]string) bool {
		c := m.compare(e[0], g.Key)
		return []bool{c == 0, c <= 0, c >= 0, c < 0, c > 0}[by]
	})
	if i < 0 {
		return &wire.GetResponse{Status: wire.Status_KEY_NOT_FOUND}
	}
	r := m.records[all[i][1]]
	out := &wire.GetResponse{Version: r.version, Key: &all[i][1]}
	if g.IncludeValue {
		out.Value = r.put.Value
	}
	if g.SecondaryIndexName != nil {
		out.SecondaryIndexKey = &all[i][0]
	} else if g.ComparisonType == wire.KeyComparisonType_EQUAL {
		out.Key = nil
	}
	return out
}

// dice make requests that often meet what the model holds.
type dice struct {
	*rand.Rand
	*model
}

func (d dice) key() string {
	keys := []string{"", "\x00", "a", "a\x00", "a-", "a0", "é", "/", "//", "///", "/a", "a/", "a//", "ab/x", "a/\x00", "/a/", "/a//", "/a/b"}
	return keys[d.IntN(len(keys))]
}

func (d dice) index() *string { return []*string{nil, nil, new(""), new("x")}[d.IntN(4)] }

func (d dice) expected(k string) *int64 {
	return []*int64{nil, nil, new(int64(-1)), new(int64(-2)), new(d.next), new(d.records[k].version.GetVersionId())}[d.IntN(6)]
}

func (d dice) putRequest() *wire.PutRequest {
	p := &wire.PutRequest{Key: d.key(), Value: []byte(d.key())}
	switch d.IntN(4) {
	case 0:
		p.PartitionKey, p.SequenceKeyDelta = new("p"), []uint64{1 + d.Uint64N(9)}
	case 1:
		ids := append([]int64{-1, 0}, d.sessions...)
		p.SessionId, p.ClientIdentity = &ids[d.IntN(len(ids))], new("me")
	default:
		p.ExpectedVersionId = d.expected(p.Key)
	}
	for name := d.index(); name != nil; name = d.index() {
		p.SecondaryIndexes = append(p.SecondaryIndexes, &wire.SecondaryIndex{IndexName: *name, SecondaryKey: d.key()})
	}
	return p
}

func (d dice) writeRequest() *wire.WriteRequest {
	q := &wire.WriteRequest{}
	for range d.IntN(6) {
		q.Puts = append(q.Puts, d.putRequest())
	}
	for range d.IntN(3) {
		k := d.key()
		q.Deletes = append(q.Deletes, &wire.DeleteRequest{Key: k, ExpectedVersionId: d.expected(k)})
	}
	if d.IntN(5) == 0 {
		q.DeleteRanges = deletesRange(d.key(), d.key()).DeleteRanges
	}
	return q
}

func requireSame(t *testing.T, want, got, request proto.Message) {
	t.Helper()
	require.True(t, proto.Equal(want, got), "request %v\nwant %v\ngot  %v", request, want, got)
}

func clearTimes(v *wire.Version) {
	if v != nil {
		v.CreatedTimestamp, v.ModifiedTimestamp = 0, 0
	}
}

// change makes one request that writes.
func (d dice) change(c client) {
	switch n := d.IntN(12); {
	case n == 0 && len(d.sessions) > 0:
		require.NoError(c.t, c.end(d.sessions[0]))
		d.endOldestSession()
	case n <= 1:
		d.sessions = append(d.sessions, c.session())
		d.next++
	default:
		q := d.writeRequest()
		got := c.write(q)
		for _, p := range got.Puts {
			clearTimes(p.Version)
		}
		requireSame(c.t, d.write(q), got, q)
	}
}

func (d dice) look(c client) {
	asked := gets(d.key(), d.key(), d.key(), d.key())
	for _, g := range asked[d.IntN(3):] {
		g.ComparisonType, g.SecondaryIndexName, g.IncludeValue = wire.KeyComparisonType(d.IntN(5)), d.index(), d.IntN(2) == 0
	}
	found, err := c.tryRead(asked...)
	require.NoError(c.t, err)
	for i, g := range asked {
		clearTimes(found[i].Version)
		requireSame(c.t, d.get(g), found[i], g)
	}
	b := bounds{d.key(), d.key(), d.IntN(3) == 0, d.index()}
	require.Equal(c.t, d.list(b), c.list(b), "%q to %q", b.start, b.end)
}

// Every field of every answer and notification is compared, whichever server is asked.
func TestShardAgainstModel(t *testing.T) {
	skip.IfShort(t)
	for seed, order := range []string{"hierarchical", "natural"} {
		t.Run(order, func(t *testing.T) {
			leader, other := pair(t, gatetest.Options{Envs: map[string]string{setting.KeyOrderName: order}})
			m := &model{natural: order == "natural", records: map[string]modelRecord{}, events: map[string]*wire.Notification{}}
			d, clients := dice{rand.New(rand.NewPCG(uint64(seed), 1)), m}, []client{leader.dial("root"), other.dial("root")}
			changes, offset := clients[0].subscribe(nil), int64(0)
			for range 80 {
				d.change(clients[d.IntN(2)])
				got := receive(t, changes)
				require.Greater(t, got.Offset, offset)
				offset = got.Offset
				requireSame(t, m.takeBatch(), &wire.NotificationBatch{Notifications: got.Notifications}, nil)
				d.look(clients[d.IntN(2)])
			}
		})
	}
}
