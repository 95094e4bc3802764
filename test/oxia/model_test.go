package oxia

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// TestAgainstModel sends random requests to a namespace that the client sees as one shard, and
// compares every answer with that of a map. The model follows the protocol's description and
// shares no code with the server.
func TestAgainstModel(t *testing.T) {
	skip.IfShort(t)
	for _, tc := range []struct {
		agent   string
		shards  int
		order   string
		compare func(a, b string) int
	}{
		{"grpc-node-js/1.13", 1, "hierarchical", compareKeys},
		{"grpc-python/1.70.0", 4, "hierarchical", compareKeys},
		{"grpc-node-js/1.13", 1, "natural", strings.Compare},
		{"grpc-python/1.70.0", 4, "natural", strings.Compare},
	} {
		t.Run(tc.agent+"/"+tc.order, func(t *testing.T) {
			t.Parallel()
			c := startInOrder(t, 3, tc.shards, tc.order)
			m := newModel(t, dial(t, c.Addr(c.Replicas()[0]), grpc.WithUserAgent(tc.agent)))
			m.compare = tc.compare
			steps := []func(){m.put, m.put, m.put, m.put, m.put, m.delete, m.deleteRange, m.get, m.get, m.getMany, m.getByIndex, m.list, m.listByIndex, m.renewSession}
			for range 400 {
				steps[m.random.IntN(len(steps))]()
			}
		})
	}
}

type modelRecord struct {
	put     *wire.PutRequest
	version *wire.Version
}

type model struct {
	t       *testing.T
	random  *rand.Rand
	server  wire.OxiaClientClient
	shard   int64
	session int64
	compare func(a, b string) int
	records map[string]modelRecord
}

func newModel(t *testing.T, cc *grpc.ClientConn) *model {
	m := &model{t: t, random: seed.Rand(t), server: wire.NewOxiaClientClient(cc), records: map[string]modelRecord{}}
	s, err := m.server.GetShardAssignments(bounded(t), &wire.ShardAssignmentsRequest{})
	require.NoError(t, err)
	first, err := s.Recv()
	require.NoError(t, err)
	m.shard = first.Namespaces["default"].Assignments[0].Shard
	m.openSession()
	return m
}

// compareKeys is the hierarchical order: by the number of slashes, then by bytes with the slash last.
func compareKeys(a, b string) int {
	level := func(k string) int {
		if strings.HasSuffix(k, "//") {
			return strings.Count(k, "/") - 1
		}
		return strings.Count(k, "/")
	}
	return cmp.Or(level(a)-level(b), strings.Compare(strings.ReplaceAll(a, "/", "\xff"), strings.ReplaceAll(b, "/", "\xff")))
}

func (m *model) key() (k string) {
	for range m.random.IntN(4) {
		k += []string{"a", "é", "/", "\x00"}[m.random.IntN(4)]
	}
	return k
}

// partitionKey is the same for all puts of a key, as it has to be.
func partitionKey(k string) *string {
	if strings.HasPrefix(k, "a") {
		return proto.String("together")
	}
	return nil
}

// expectation returns an expected version for k, or none, and whether it holds.
func (m *model) expectation(k string) (*int64, bool) {
	r, exists := m.records[k]
	switch m.random.IntN(6) {
	case 0:
		return proto.Int64(-1), !exists
	case 1:
		return proto.Int64(r.version.GetVersionId()), exists
	case 2:
		return proto.Int64(1 << 40), false
	}
	return nil, true
}

func (m *model) write(r *wire.WriteRequest) *wire.WriteResponse {
	r.Shard = &m.shard
	got, err := m.server.Write(bounded(m.t), r)
	require.NoError(m.t, err, "%v", r)
	return got
}

func (m *model) put() {
	k := m.key()
	expected, holds := m.expectation(k)
	p := &wire.PutRequest{Key: k, Value: []byte(m.key()), ExpectedVersionId: expected, PartitionKey: partitionKey(k)}
	for _, name := range []string{"i", "j"}[:m.random.IntN(3)] {
		p.SecondaryIndexes = append(p.SecondaryIndexes, &wire.SecondaryIndex{IndexName: name, SecondaryKey: m.key()})
	}
	if m.random.IntN(4) == 0 {
		p.SessionId, p.ClientIdentity = proto.Int64(m.session), proto.String("me")
	}
	got := m.write(&wire.WriteRequest{Puts: []*wire.PutRequest{p}}).Puts[0]
	if !holds {
		require.Equal(m.t, wire.Status_UNEXPECTED_VERSION_ID, got.Status, "%v", p)
		return
	}
	require.Equal(m.t, wire.Status_OK, got.Status, "%v", p)
	require.Equal(m.t, p.SessionId, got.Version.SessionId)
	require.Equal(m.t, p.ClientIdentity, got.Version.ClientIdentity)
	if old, exists := m.records[k]; exists {
		require.Greater(m.t, got.Version.VersionId, old.version.VersionId)
		require.Equal(m.t, old.version.ModificationsCount+1, got.Version.ModificationsCount)
		require.Equal(m.t, old.version.CreatedTimestamp, got.Version.CreatedTimestamp)
	} else {
		require.Zero(m.t, got.Version.ModificationsCount)
	}
	m.records[k] = modelRecord{p, got.Version}
}

func (m *model) delete() {
	k := m.key()
	expected, holds := m.expectation(k)
	want := wire.Status_OK
	if _, exists := m.records[k]; !holds {
		want = wire.Status_UNEXPECTED_VERSION_ID
	} else if !exists {
		want = wire.Status_KEY_NOT_FOUND
	} else {
		delete(m.records, k)
	}
	d := &wire.DeleteRequest{Key: k, ExpectedVersionId: expected}
	require.Equal(m.t, want, m.write(&wire.WriteRequest{Deletes: []*wire.DeleteRequest{d}}).Deletes[0].Status, "%v", d)
}

func (m *model) within(k, start, end string) bool {
	return m.compare(start, k) <= 0 && m.compare(k, end) < 0
}

func (m *model) deleteRange() {
	start, end := m.key(), m.key()
	m.write(&wire.WriteRequest{DeleteRanges: []*wire.DeleteRangeRequest{{StartInclusive: start, EndExclusive: end}}})
	maps.DeleteFunc(m.records, func(k string, _ modelRecord) bool { return m.within(k, start, end) })
}

func (m *model) openSession() {
	s, err := m.server.CreateSession(bounded(m.t), &wire.CreateSessionRequest{Shard: m.shard, SessionTimeoutMs: 300_000, ClientIdentity: "me"})
	require.NoError(m.t, err)
	require.Less(m.t, s.SessionId, int64(1<<53))
	m.session = s.SessionId
}

func (m *model) renewSession() {
	_, err := m.server.CloseSession(bounded(m.t), &wire.CloseSessionRequest{Shard: m.shard, SessionId: m.session})
	require.NoError(m.t, err)
	maps.DeleteFunc(m.records, func(_ string, r modelRecord) bool { return r.put.SessionId != nil })
	late := m.write(&wire.WriteRequest{Puts: []*wire.PutRequest{{Key: "late", SessionId: &m.session}}})
	require.Equal(m.t, wire.Status_SESSION_DOES_NOT_EXIST, late.Puts[0].Status)
	m.openSession()
}

// nearest returns the one of the sorted keys that a get finds.
func (m *model) nearest(sorted []string, g *wire.GetRequest) (found string, ok bool) {
	for _, k := range sorted {
		switch c, by := m.compare(k, g.Key), g.ComparisonType; {
		case c == 0 && by <= wire.KeyComparisonType_CEILING,
			c > 0 && (by == wire.KeyComparisonType_CEILING || by == wire.KeyComparisonType_HIGHER):
			return k, true
		case c < 0 && (by == wire.KeyComparisonType_FLOOR || by == wire.KeyComparisonType_LOWER):
			found, ok = k, true
		}
	}
	return found, ok
}

func (m *model) read(index *string) (*wire.GetRequest, *wire.GetResponse) {
	g := &wire.GetRequest{Key: m.key(), IncludeValue: true, ComparisonType: wire.KeyComparisonType(m.random.IntN(5)), SecondaryIndexName: index}
	s, err := m.server.Read(bounded(m.t), &wire.ReadRequest{Shard: &m.shard, Gets: []*wire.GetRequest{g}})
	return g, received(m.t, s, err)[0].Gets[0]
}

func (m *model) requireRecord(k string, got *wire.GetResponse) {
	require.Contains(m.t, m.records, k)
	require.Equal(m.t, string(m.records[k].put.Value), string(got.Value))
	require.True(m.t, proto.Equal(m.records[k].version, got.Version), "%q: %v, want %v", k, got.Version, m.records[k].version)
}

func (m *model) keys() []string { return slices.SortedFunc(maps.Keys(m.records), m.compare) }

func (m *model) get() {
	g, got := m.read(nil)
	k, ok := m.nearest(m.keys(), g)
	require.Equal(m.t, ok, got.Status == wire.Status_OK, "%v in %q", g, m.keys())
	if ok {
		m.requireRecord(k, got)
	}
	if ok && g.ComparisonType != wire.KeyComparisonType_EQUAL {
		require.Equal(m.t, &k, got.Key)
	}
}

func (m *model) getMany() {
	q := &wire.ReadRequest{Shard: &m.shard}
	for range 8 {
		q.Gets = append(q.Gets, &wire.GetRequest{Key: m.key(), IncludeValue: true})
	}
	s, err := m.server.Read(bounded(m.t), q)
	got := received(m.t, s, err)[0].Gets
	for i, g := range q.Gets {
		if _, exists := m.records[g.Key]; exists {
			m.requireRecord(g.Key, got[i])
		} else {
			require.Equal(m.t, wire.Status_KEY_NOT_FOUND, got[i].Status, "%q", g.Key)
		}
	}
}

// indexed returns the entries of the index i in their order.
func (m *model) indexed() (secondary, primary []string) {
	of := func(k string) string { return m.records[k].put.SecondaryIndexes[0].SecondaryKey }
	primary = slices.DeleteFunc(m.keys(), func(k string) bool { return m.records[k].put.SecondaryIndexes == nil })
	slices.SortStableFunc(primary, func(a, b string) int { return m.compare(of(a), of(b)) })
	for _, k := range primary {
		secondary = append(secondary, of(k))
	}
	return secondary, primary
}

func (m *model) getByIndex() {
	g, got := m.read(proto.String("i"))
	secondary, _ := m.indexed()
	k, ok := m.nearest(secondary, g)
	require.Equal(m.t, ok, got.Status == wire.Status_OK, "%v in %q", g, secondary)
	if ok {
		require.Equal(m.t, &k, got.SecondaryIndexKey, "%v in %q", g, secondary)
		m.requireRecord(got.GetKey(), got)
	}
}

func (m *model) list() {
	start, end := m.key(), m.key()
	var want []string
	for _, k := range m.keys() {
		if m.within(k, start, end) || end == "" && m.compare(start, k) <= 0 {
			want = append(want, k)
		}
	}
	m.requireRange(start, end, nil, want)
}

func (m *model) listByIndex() {
	start, end := m.key(), m.key()
	secondary, primary := m.indexed()
	var want []string
	for i, k := range secondary {
		if m.within(k, start, end) {
			want = append(want, primary[i])
		}
	}
	m.requireRange(start, end, proto.String("i"), want)
}

func (m *model) requireRange(start, end string, index *string, want []string) {
	var listed, scanned []string
	l, err := m.server.List(bounded(m.t), &wire.ListRequest{Shard: &m.shard, StartInclusive: start, EndExclusive: end, SecondaryIndexName: index})
	for _, page := range received(m.t, l, err) {
		listed = append(listed, page.Keys...)
	}
	s, err := m.server.RangeScan(bounded(m.t), &wire.RangeScanRequest{Shard: &m.shard, StartInclusive: start, EndExclusive: end, SecondaryIndexName: index})
	for _, page := range received(m.t, s, err) {
		for _, r := range page.Records {
			scanned = append(scanned, r.GetKey())
			m.requireRecord(r.GetKey(), r)
		}
	}
	what := fmt.Sprintf("from %q to %q, by index: %t", start, end, index != nil)
	require.Equal(m.t, want, listed, what)
	require.Equal(m.t, want, scanned, what)
}
