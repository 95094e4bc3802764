package pegasus

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// scanner reads as Python's client does, which cannot open a scan again.
type scanner struct {
	context int64
	keys    []string
}

func (s *scanner) take(p *peer, name string, arg frame.Message) {
	p.t.Helper()
	var got rrdb.ScanResponse
	require.Equal(p.t, code.OK, p.call(name, arg, &got))
	require.Zero(p.t, got.Error)
	for _, r := range got.Kvs {
		hashKey, sortKey, err := key.Decode(r.Key.Bytes())
		require.NoError(p.t, err)
		s.keys = append(s.keys, string(hashKey)+"/"+string(sortKey))
	}
	s.context = got.ContextID
}

func openScan(p *peer, q *rrdb.GetScannerRequest) *scanner {
	s := new(scanner)
	s.take(p, frame.RPCGetScanner, q)
	return s
}

func (s *scanner) next(p *peer) { s.take(p, frame.RPCScan, &rrdb.ScanRequest{ContextID: s.context}) }

func (s *scanner) finish(p *peer) []string {
	for s.context >= 0 {
		s.next(p)
	}
	return s.keys
}

// twins returns two servers with the same records, and the keys of those whose sort key is "kept".
func twins(t *testing.T) (former, leader *server, want []string) {
	t.Parallel()
	o := gatetest.Options{Rules: testRules}
	former, leader = serve(t, "former", o), serve(t, "leader", o)
	for _, s := range []*server{former, leader} {
		p := s.dial("root")
		for i := range 10 {
			require.Equal(t, code.OK, p.put(fmt.Sprint("h", i), "kept", "v"))
			require.Equal(t, code.OK, p.put(fmt.Sprint("h", i), "other", "v"))
		}
		want = p.scan(filtered())
	}
	require.Len(t, want, 10)
	return former, leader, want
}

func filtered() *rrdb.GetScannerRequest {
	q := everything()
	q.SortKeyFilterType, q.SortKeyFilterPattern = rrdb.FilterType_FT_MATCH_POSTFIX, bytesOf("pt")
	return q
}

func TestScanGoesOnAtTheFormerLeader(t *testing.T) {
	former, leader, want := twins(t)
	p := former.dial("bob")
	s := openScan(p, filtered())
	former.SetLeader(leader.address)
	former.Drain()
	require.Equal(t, want, s.finish(p))
	require.Zero(t, former.Inventory.Scans().Stats().Open)
	require.Zero(t, leader.Inventory.Scans().Stats().Open)
}

func TestScanFollowsItsClientToTheNewLeader(t *testing.T) {
	former, leader, want := twins(t)
	leader.records.Peers = func() []string { return []string{"127.0.0.1:0", former.address} }
	p := former.dial("bob")
	s := openScan(p, filtered())
	former.SetLeader(leader.address)
	former.Drain()
	s.next(p)

	refused := leader.dial("eve").call(frame.RPCScan, &rrdb.ScanRequest{ContextID: s.context}, nil)
	require.Equal(t, code.ObjectNotFound, refused, "the id gives no right")
	require.Equal(t, want, s.finish(leader.dial("bob")))

	var unknown rrdb.ScanResponse
	require.Equal(t, code.OK, leader.dial("bob").call(frame.RPCScan, &rrdb.ScanRequest{ContextID: 1 << 40}, &unknown))
	require.EqualValues(t, code.StatusNotFound, unknown.Error)
}

func TestStoppingServerHandsItsScansOver(t *testing.T) {
	former, leader, want := twins(t)
	s := openScan(former.dial("bob"), filtered())
	former.SetLeader(leader.address)
	for range 2 {
		former.records.HandOverScans(context.Background())
	}
	former.Await("the handover", func() bool { // a call may time out on a loaded machine
		former.records.HandOverScans(context.Background())
		return leader.Inventory.Scans().Stats().Open > 0
	})
	require.Equal(t, 1, leader.Inventory.Scans().Stats().Open)
	require.Equal(t, want, s.finish(leader.dial("bob")))
	require.Zero(t, leader.Sent.Load())
}

func TestScanKeepsItsPlaceWhenAPageFails(t *testing.T) {
	skip.IfShort(t)
	former, leader, want := twins(t)
	p := former.dial("bob")
	s := openScan(p, filtered())
	former.SetLeader(leader.address)
	former.Drain()
	former.Intercept.Store(new(func(send func() error) error {
		if err := send(); err != nil {
			return err
		}
		return &code.Error{Code: code.Busy}
	}))
	require.Equal(t, code.Busy, p.call(frame.RPCScan, &rrdb.ScanRequest{ContextID: s.context}, nil))
	former.Intercept.Store(nil)
	require.Equal(t, want, s.finish(p))
}

func TestLeavingServerTellsAScanOnceAndKeepsItsPlace(t *testing.T) {
	skip.IfShort(t)
	former, leader, want := twins(t)
	require.True(t, former.records.HasRoutedClients())
	p := former.dial("bob")
	s := openScan(p, filtered())
	former.SetLeader(leader.address)
	former.Drain()
	former.records.departure.leaving.Store(true)
	former.Await("the refusal", func() bool { return p.call(frame.RPCScan, &rrdb.ScanRequest{}, nil) == code.ObjectNotFound })
	require.NotZero(t, former.records.departure.told.Load())
	former.records.departure.leaving.Store(false) // a slow machine would be reminded
	require.Equal(t, want, s.finish(p))
}

func TestOnlyClientsThatKeepTheirRoutesAreWaitedFor(t *testing.T) {
	t.Parallel()
	s := serve(t, "here", gatetest.Options{})
	own, java := s.dial(""), s.dial("")
	own.Reroutes, java.Proto = true, frame.ProtoTHFT1
	own.get("h", "s")
	java.get("h", "s")
	require.False(t, s.records.HasRoutedClients())
	s.dial("").get("h", "s")
	require.True(t, s.records.HasRoutedClients())
}

// spread returns a server with four shards, and a function that writes a record to its partition.
func spread(t *testing.T) (s *server, put func(hashKey, sortKey string)) {
	t.Parallel()
	s = serve(t, "here", gatetest.Options{Shards: 4})
	p := s.dial("")
	return s, func(hashKey, sortKey string) {
		p.PartitionHash = key.Hash([]byte(hashKey), []byte(sortKey))
		p.PartitionIndex = key.PartitionIndex(p.PartitionHash, 4)
		require.Equal(t, code.OK, p.put(hashKey, sortKey, "v"+sortKey))
	}
}

func TestScanOfAPartitionFromBeforeADoublingSpansShards(t *testing.T) {
	s, put := spread(t)
	var want []string
	for i := range 20 {
		put(fmt.Sprint("h", i), "s")
		want = append(want, fmt.Sprint("h", i, "/s"))
	}
	s.Change(func(c *arion.TableConfig) {
		c.Routes = []*arion.TableRoute{{ID: gatetest.Table, PartitionCount: 1}, {ID: 7, PartitionCount: 4}}
	})
	for _, proto := range []frame.Proto{frame.ProtoTHFT0, frame.ProtoTHFT1} {
		p := s.dial("")
		p.Proto = proto
		require.ElementsMatch(t, want, p.scan(everything()))
		for i := range 20 {
			q, hashKey := everything(), fmt.Sprint("h", i)
			q.StartKey, q.StopKey = recordKey(hashKey, ""), recordKey(hashKey, "z")
			require.Equal(t, []string{hashKey + "/s"}, p.scan(q))
		}
	}
	require.Zero(t, s.Inventory.Scans().Stats().Open)
}

func TestCursorKeepsAllOptionsOfAScan(t *testing.T) {
	for _, req := range []*rrdb.GetScannerRequest{
		filtered(),
		{StartKey: recordKey("h", "a"), StopKey: recordKey("h", "b"), NoValue: true, ReturnExpireTs: new(true), BatchSize: 7},
		{OnlyReturnCount: true, HashKeyFilterType: rrdb.FilterType_FT_MATCH_ANYWHERE, HashKeyFilterPattern: bytesOf("x")},
	} {
		q, err := reads.GetScannerQuery(req, reads.DefaultLimits(), key.AllSlots)
		require.NoError(t, err)
		sent := encodeCursor(1, 2, *q.(*kv.Range))
		require.Equal(t, fmt.Sprintf("%+v", q), fmt.Sprintf("%+v", decodeCursor(sent)))
	}
}

func TestMalformedCursorsAreIgnored(t *testing.T) {
	t.Parallel()
	s := serve(t, "here", gatetest.Options{})
	whole := encodeCursor(gatetest.Table, 1, kv.Range{Span: reads.SpanOf(key.AllSlots)})
	for n := range whole {
		s.records.keepCursor(whole[:n])
		require.Empty(t, s.records.findCursor(whole[:n]))
	}
	s.records.keepCursor(encodeCursor(gatetest.Table, 1, kv.Range{Span: kv.Span{Lower: []byte{1}}}))
	require.Zero(t, s.Inventory.Scans().Stats().Open)
	s.records.keepCursor(whole)
	require.Equal(t, whole, s.records.findCursor(whole))
}
