package pegasus

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

func alone(t *testing.T) (*server, *peer) {
	t.Parallel()
	s := serve(t, "here", gatetest.Options{Rules: testRules})
	return s, s.dial("root")
}

// awkward are sort keys, in order, around which bounds go wrong.
var awkward = []string{"", "\x00", "a", "a\x00", "ab", "a\xff", "a\xff\xff", "b", "ba", "\xff", "\xff\xff"}

func (p *peer) fill(hashKeys ...string) {
	for _, hashKey := range hashKeys {
		for _, sortKey := range awkward {
			require.Equal(p.t, code.OK, p.put(hashKey, sortKey, "v"))
		}
	}
}

// selection is a random range of sort keys with a filter.
type selection struct {
	start, stop, pattern string
	withStart, withStop  bool
	filter               rrdb.FilterType
}

func selectAny(r *rand.Rand) selection {
	pick := func() string { return awkward[r.IntN(len(awkward))] }
	return selection{min(pick(), pick()), pick(), pick(), r.IntN(2) == 0, r.IntN(2) == 0, rrdb.FilterType(r.IntN(4))}
}

func (s selection) passes(k string) bool {
	return []bool{true, strings.Contains(k, s.pattern), strings.HasPrefix(k, s.pattern), strings.HasSuffix(k, s.pattern)}[s.filter]
}

func (s selection) keys(prefix string) (all []string) {
	for _, k := range awkward {
		if (k > s.start || k == s.start && s.withStart) && (s.stop == "" || k < s.stop || k == s.stop && s.withStop) && s.passes(k) {
			all = append(all, prefix+k)
		}
	}
	return all
}

func (p *peer) multiGet(q *rrdb.MultiGetRequest) (sortKeys []string, s code.Status) {
	var got rrdb.MultiGetResponse
	require.Equal(p.t, code.OK, p.call(frame.RPCMultiGet, q, &got))
	for _, r := range got.Kvs {
		require.Equal(p.t, q.NoValue, r.Value.Len() == 0)
		sortKeys = append(sortKeys, string(r.Key.Bytes()))
	}
	return sortKeys, code.Status(got.Error)
}

func TestRangesAgainstModel(t *testing.T) {
	_, p := alone(t)
	hashKeys, random := []string{"h", "i", "\xff", ""}, rand.New(rand.NewPCG(1, 2))
	p.fill(hashKeys...)
	for i := range 600 {
		hashKey, s, limit := hashKeys[i%4], selectAny(random), 1+random.IntN(12)
		q := &rrdb.MultiGetRequest{
			HashKey: bytesOf(hashKey), StartSortkey: bytesOf(s.start), StopSortkey: bytesOf(s.stop), StartInclusive: s.withStart, StopInclusive: s.withStop,
			SortKeyFilterType: s.filter, SortKeyFilterPattern: bytesOf(s.pattern), MaxKvCount: int32(limit), Reverse: i%3 == 0, NoValue: i%5 == 0,
		}
		want := s.keys("")
		if hashKey == "" { // these come in the order of their slots, see docs/reference/pegasus.md
			q.MaxKvCount = 0
			got, _ := p.multiGet(q)
			require.ElementsMatch(t, want, got, q)
			continue
		}
		got, outcome := p.multiGet(q)
		if over := len(want) - limit; over > 0 {
			require.Equal(t, code.StatusIncomplete, outcome, q)
			want = map[bool][]string{false: want[:limit], true: want[over:]}[q.Reverse]
		} else if over < 0 || s.filter == rrdb.FilterType_FT_NO_FILTER {
			require.Equal(t, code.StatusOK, outcome, q)
		}
		require.Equal(t, want, got, q)
		if s.stop != "" {
			require.Equal(t, s.keys(hashKey+"/"), p.scan(&rrdb.GetScannerRequest{
				StartKey: recordKey(hashKey, s.start), StopKey: recordKey(hashKey, s.stop), StartInclusive: s.withStart, StopInclusive: s.withStop,
				SortKeyFilterType: s.filter, SortKeyFilterPattern: bytesOf(s.pattern), BatchSize: int32(limit),
			}), q)
		}
	}
}

func TestMultiGetByKeys(t *testing.T) {
	_, p := alone(t)
	p.fill("h", "")
	for _, hashKey := range []string{"h", ""} {
		for _, tc := range []struct {
			asked, want  string
			count, bytes int32
			outcome      code.Status
		}{
			{"bxab", "bab", 0, 0, code.StatusOK},
			{"abx", "ab", 2, 0, code.StatusOK}, // no record is behind the limit
			{"axb", "a", 1, 0, code.StatusIncomplete},
			{"aba", "ab", -1, 3, code.StatusIncomplete},
		} {
			q := &rrdb.MultiGetRequest{HashKey: bytesOf(hashKey), MaxKvCount: tc.count, MaxKvSize: tc.bytes, Reverse: true, StartSortkey: bytesOf("z")}
			for _, k := range tc.asked {
				q.SortKeys = append(q.SortKeys, bytesOf(string(k)))
			}
			got, outcome := p.multiGet(q)
			require.Equal(t, tc.want, strings.Join(got, ""), q)
			require.Equal(t, tc.outcome, outcome, q)
		}
	}
}

func TestScanResumesBehindAnyKey(t *testing.T) {
	_, p := alone(t)
	p.fill("h", "", "\xff\xfe")
	q := everything()
	q.BatchSize = 10
	all := p.scan(q)
	require.Len(t, all, 3*len(awkward))
	for i, last := range all {
		hashKey, sortKey, _ := strings.Cut(last, "/")
		q.StartKey, q.StartInclusive = recordKey(hashKey, sortKey), false // as Go and Java do
		require.Equal(t, all[i+1:], append([]string{}, p.scan(q)...), "%q", last)
	}
	for hashKey, stop := range map[string]string{"h": "i", "\xff\xfe": "\xff\xff"} { // Python's stop keys lack their length
		q.StartKey, q.StartInclusive, q.StopKey = recordKey(hashKey, ""), true, bytesOf(stop)
		require.Equal(t, selection{withStart: true}.keys(hashKey+"/"), p.scan(q))
	}
}

func TestPartitionsOfOneShardStayApart(t *testing.T) {
	s, p := alone(t)
	keys, batch := map[int32][]string{}, &rrdb.BatchGetRequest{}
	for _, hashKey := range strings.Split("abcdefghijkl", "") {
		p.put(hashKey, "", "v")
		at := key.PartitionIndex(key.Hash([]byte(hashKey), nil), 2)
		keys[at], batch.Keys = append(keys[at], hashKey+"/"), append(batch.Keys, &rrdb.FullKey{HashKey: bytesOf(hashKey)})
	}
	p.AppID = s.double()
	for p.PartitionIndex = range 2 {
		require.ElementsMatch(t, keys[p.PartitionIndex], p.scan(everything()))
		var got rrdb.BatchGetResponse
		p.call(frame.RPCBatchGet, batch, &got)
		require.Len(t, got.Data, len(keys[p.PartitionIndex]))
		foreign, q := keys[1-p.PartitionIndex][0][:1], everything()
		require.Empty(t, p.get(foreign, ""))
		q.StartKey, q.StartInclusive = recordKey(foreign, ""), false
		later := s.dial("root") // p has sent no hashes, and so gets only the older error names
		later.AppID, later.PartitionIndex = p.AppID, p.PartitionIndex
		require.Equal(t, code.ParentPartitionMisused, later.call(frame.RPCGetScanner, q, nil))
		require.Equal(t, code.ObjectNotFound, p.call(frame.RPCGetScanner, q, nil))
	}
	require.Zero(t, s.Sent.Load())
}

// double gives the table two partitions, and returns the id that goes with them.
func (s *server) double() int32 {
	s.Change(func(c *arion.TableConfig) {
		c.PartitionCount, c.Routes = 2, append(c.Routes, &arion.TableRoute{ID: 9, PartitionCount: 2})
	})
	return 9
}

func TestScanContexts(t *testing.T) {
	s, p := alone(t)
	p.fill("h")
	eve := s.dial("eve")
	p.AppID, p.PartitionIndex = s.double(), key.PartitionIndex(key.Hash([]byte("h"), nil), 2)
	eve.Header = p.Header
	var first, second, last rrdb.ScanResponse
	p.call(frame.RPCGetScanner, everything(), &first)
	eve.send(frame.RPCClearScanner, &base.Int64{V: first.ContextID})
	require.Equal(t, code.ObjectNotFound, eve.call(frame.RPCScan, &rrdb.ScanRequest{ContextID: first.ContextID}, nil))
	p.call(frame.RPCScan, &rrdb.ScanRequest{ContextID: first.ContextID}, &second)
	require.Len(t, second.Kvs, 2)
	p.send(frame.RPCClearScanner, &base.Int64{V: second.ContextID})
	for why, id := range map[string]int64{"used": first.ContextID, "cleared": second.ContextID, "Go's after an error": 0, "finished": -1} {
		p.call(frame.RPCScan, &rrdb.ScanRequest{ContextID: id}, &last)
		require.EqualValues(t, code.StatusNotFound, last.Error, why)
	}
}

func TestEveryReadKeepsToTheGrantedPart(t *testing.T) {
	s, root := alone(t)
	root.fill("apple", "secret", "")
	ada := s.dial("ada")
	confined := everything()
	confined.StartKey, confined.StopKey = recordKey("secret", ""), recordKey("secret", "z")
	for name, arg := range map[string]frame.Message{
		frame.RPCGet: recordKey("", "a"), frame.RPCTTL: recordKey("secret", "a"), frame.RPCSortkeyCount: bytesOf("secret"), frame.RPCGetScanner: confined,
		frame.RPCMultiGet: &rrdb.MultiGetRequest{SortKeys: []*base.Blob{bytesOf("a")}},
		frame.RPCBatchGet: &rrdb.BatchGetRequest{Keys: []*rrdb.FullKey{{HashKey: bytesOf("apple")}, {HashKey: bytesOf("secret")}}},
	} {
		require.NotEqual(t, code.OK, ada.call(name, arg, nil), name)
		require.Equal(t, code.OK, root.call(name, arg, nil), name)
	}
	require.Equal(t, selection{withStart: true}.keys("apple/"), ada.scan(everything()))
	unhashed, _ := ada.multiGet(&rrdb.MultiGetRequest{})
	require.Empty(t, unhashed)
	var count rrdb.CountResponse
	ada.call(frame.RPCSortkeyCount, bytesOf(""), &count)
	require.Zero(t, count.Count)

	var got rrdb.ScanResponse
	counting := everything()
	counting.OnlyReturnCount, counting.BatchSize = true, 0
	ada.call(frame.RPCGetScanner, counting, &got)
	require.EqualValues(t, len(awkward), got.GetKvCount())
	root.call(frame.RPCGetScanner, confined, &got)
	ada.call(frame.RPCScan, &rrdb.ScanRequest{ContextID: got.ContextID}, &got)
	require.Empty(t, got.Kvs, "of somebody else's context")
}

func TestDenialIsNotForwarded(t *testing.T) {
	s, p := alone(t)
	s.Set(setting.DenyClients, "reconfig*write")
	require.Equal(t, code.InvalidState, p.put("h", "", "v"))
	s.Set(setting.DenyClients, "timeout*write")
	p.send(frame.RPCPut, &rrdb.UpdateRequest{Key: recordKey("h", ""), Value: bytesOf("v")})
	require.Empty(t, p.get("h", ""), "and the put has no answer")
	require.Zero(t, s.Sent.Load())
}

func TestReadsOfNonsense(t *testing.T) {
	_, p := alone(t)
	for _, name := range []string{frame.RPCGet, frame.RPCTTL, frame.RPCSortkeyCount, frame.RPCMultiGet, frame.RPCBatchGet, frame.RPCGetScanner, frame.RPCScan} {
		require.Equal(t, code.InvalidParameters, p.call(name, &payload{thrift.STRING, 0, 99, 0x7f}, nil), name)
	}
	for _, q := range []*rrdb.GetScannerRequest{{HashKeyFilterType: 4}, {SortKeyFilterType: -1}, {StartKey: bytesOf("\x00\x09h")}} {
		var got rrdb.ScanResponse
		p.call(frame.RPCGetScanner, q, &got)
		require.EqualValues(t, code.StatusInvalidArgument, got.Error, q)
	}
}
