package client_test

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

// orderedPartition is a partition of an ordered table, as far as a client can tell. Its pages have
// two rows. It never removes entries of indexes, so that scans meet stale ones.
type orderedPartition struct {
	mu      sync.Mutex
	rows    map[string][]byte // by stored key
	version int64
}

func serveOrdered(t *testing.T, s *sim) *client.Ordered { return serveFailing(t, s, new(atomic.Int32)) }

// serveFailing is serveOrdered with a countdown of reads. The one that brings it to zero fails.
func serveFailing(t *testing.T, s *sim, failIn *atomic.Int32) *client.Ordered {
	for i := range 8 {
		p := &orderedPartition{rows: map[string][]byte{}}
		answer(t, s, fakekv.Match{RPC: frame.RPCArionRange, Partition: i + 1}, func(q *arion.RangeRequest) frame.Message {
			if failIn.Add(-1) == 0 {
				return &arion.RangeResponse{Status: int32(kv.Corrupt)}
			}
			return p.read(q)
		})
		answer(t, s, fakekv.Match{RPC: frame.RPCArionUpdate, Partition: i + 1}, func(q *arion.UpdateRequest) frame.Message {
			return stepReply(p.apply(updateOf(q).Steps[0]))
		})
	}
	return s.tab.Ordered()
}

func updateOf(q *arion.UpdateRequest) *kv.Update {
	return must(new(kv.Decoder).Decode(q.Update)).(*kv.Update)
}

func stepReply(out kv.StepOutcome) frame.Message {
	return &arion.UpdateResponse{Steps: kv.AppendStepOutcomes(nil, []kv.StepOutcome{out})}
}

func (p *orderedPartition) read(q *arion.RangeRequest) frame.Message {
	p.mu.Lock()
	defer p.mu.Unlock()
	out, upper := &arion.RangeResponse{}, cmp.Or(string(q.Upper), string(q.Lower)+"\x00")
	for _, k := range slices.Sorted(maps.Keys(p.rows)) {
		if k >= string(q.Lower) && k < upper {
			out.Rows = append(out.Rows, &arion.RangeRow{Key: b(k[key.RowPrefixLen:]), Value: p.rows[k]})
		}
	}
	if q.Reverse {
		slices.Reverse(out.Rows)
	}
	out.More, out.Rows = len(out.Rows) > 2, out.Rows[:min(2, len(out.Rows))]
	return out
}

func (p *orderedPartition) apply(s kv.Step) (out kv.StepOutcome) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.version++
	session := func(id int64) string { return string(key.AppendNumbered(nil, 0, key.RowSession, uint64(id))) }
	records := string(key.AppendRow(nil, 0, key.RowRecord))
	record := records + string(s.Key)
	old, _, absent := kv.CutStamps(p.rows[record])
	switch {
	case s.Act == kv.ActOpenSession:
		out.Session, p.rows[session(p.version)] = p.version, append(binary.BigEndian.AppendUint32(nil, s.Timeout), s.Identity...)
	case s.Act == kv.ActCloseSession && p.rows[session(s.Session)] == nil, s.Act == kv.ActRemove && absent != nil:
		out.Status = kv.NotFound
	case s.Act == kv.ActCloseSession:
		maps.DeleteFunc(p.rows, func(k string, v []byte) bool {
			stamps, _, _ := kv.CutStamps(v)
			return k == session(s.Session) || strings.HasPrefix(k, records) && stamps.Session == s.Session
		})
	case s.If == kv.IfNew && absent == nil, s.If >= 0 && s.If != old.Version:
		out.Status = kv.Unmet
	case s.Act == kv.ActRemove:
		delete(p.rows, record)
	default:
		out.Stamps = kv.Stamps{Version: p.version, Session: s.Session, Identity: s.Identity, Indexes: s.Indexes}
		p.rows[record] = append(out.Stamps.AppendTo(nil), s.Value...)
		for _, x := range s.Indexes {
			p.rows[string(key.AppendIndex(nil, 0, string(x.Index), x.Key))+string(s.Key)] = nil
		}
	}
	return out
}

func keysOf(records iter.Seq2[client.OrderedRecord, error]) []string {
	keys := []string{}
	for r, err := range records {
		keys = append(keys, must(r, err).Key)
	}
	return keys
}

func TestOrderedVersions(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o, ctx := serveOrdered(t, s), t.Context()
		first := must(o.Put(ctx, "k", b("1"), client.IfNew))
		require.ErrorIs(t, errOf(o.Put(ctx, "k", nil, client.IfNew)), client.ErrVersion)
		second := must(o.Put(ctx, "k", b("2"), client.IfVersion(first), client.By("ada")))
		require.ErrorIs(t, o.Delete(ctx, "k", client.IfVersion(first)), client.ErrVersion)
		r := must(o.Get(ctx, "k"))
		require.NoError(t, o.Delete(ctx, "k"))
		require.ErrorIs(t, o.Delete(ctx, "k"), client.ErrNotFound)
		require.ErrorIs(t, errOf(o.Get(ctx, "k")), client.ErrNotFound)
		require.Equal(t, []any{b("2"), second, "ada", false}, []any{r.Value, r.Version, r.Identity, r.Ephemeral})
		require.ErrorContains(t, errOf(o.Put(ctx, "\xff", nil)), "not UTF-8")
	})
}

func TestOrderedReadsMergeThePartitions(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o, ctx := serveOrdered(t, s), t.Context()
		var keys []string
		for i := 10; i < 90; i += 2 {
			keys = append(keys, fmt.Sprint(i))
			must(o.Put(ctx, fmt.Sprint(i), nil))
		}
		for _, probe := range []string{"0", "10", "11", "50", "88", "9"} {
			at, found := slices.BinarySearch(keys, probe)
			above := at
			if found {
				above++
			}
			require.Equal(t, keys[at:], keysOf(o.Scan(ctx, probe, "")))
			require.Equal(t, keys[:at], keysOf(o.Scan(ctx, "", probe)))
			for by, i := range map[client.Comparison]int{client.Lower: at - 1, client.Floor: above - 1, client.Ceiling: at, client.Higher: above} {
				if r, err := o.Nearest(ctx, probe, by); i < 0 || i == len(keys) {
					require.ErrorIs(t, err, client.ErrNotFound)
				} else {
					require.Equal(t, keys[i], r.Key, "comparison %d with %s", by, probe)
				}
			}
		}
		require.Equal(t, "88", must(o.Last(ctx, "")).Key)
		require.Equal(t, "48", must(o.Last(ctx, "50")).Key)
	})
}

func TestOrderedReadsFailWithOnePartition(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o := serveOrdered(t, s)
		for i := range 20 {
			must(o.Put(t.Context(), fmt.Sprint(i), nil))
		}
		s.Script(fakekv.Match{Partition: 5}, 0, fakekv.Action{Reply: &arion.RangeResponse{Status: int32(kv.Corrupt)}})
		var errs []error
		for _, err := range o.Scan(t.Context(), "", "") {
			errs = append(errs, err)
		}
		require.Len(t, errs, 1, "any record might be out of order")
		require.ErrorIs(t, errs[0], client.ErrStorage)
		require.ErrorIs(t, errOf(o.Last(t.Context(), "")), client.ErrStorage)
	})
}

func TestIndexScanSkipsStaleEntries(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o, ctx := serveOrdered(t, s), t.Context()
		for k, city := range map[string]string{"ada": "turin", "bob": "oslo", "cy": "bern", "di": "rome"} {
			must(o.Put(ctx, k, nil, client.Under("city", city), client.Under("city2", "a"), client.With("people")))
		}
		must(o.Put(ctx, "cy", nil, client.Under("city", "wien"), client.With("people")))
		require.NoError(t, o.Delete(ctx, "di", client.With("people")))
		require.Equal(t, []string{"bob", "ada", "cy"}, keysOf(o.Index("city").Scan(ctx, "", "")))
		require.Equal(t, []string{"bob"}, keysOf(o.Index("city").Scan(ctx, "oslo", "turin")))
		require.Equal(t, []client.IndexEntry{{Index: "city", Key: "wien"}}, must(o.GetWith(ctx, "cy", "people")).Indexes)
	})
}

// Servers recognize a retry by its id, and must not take another write for one.
func TestRetriedUpdateKeepsItsID(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ids := make(chan kv.Once, 3)
		s.leadAll(0)
		answer(t, s, fakekv.Match{RPC: frame.RPCArionUpdate}, func(q *arion.UpdateRequest) frame.Message {
			if ids <- updateOf(q).Once; len(ids) == 1 {
				s.Node(0).DropConnections()
			}
			return stepReply(kv.StepOutcome{Key: key.AppendOrdered(nil, "/e-1")})
		})
		for range 2 {
			require.Equal(t, "/e-1", must(s.tab.Ordered().Append(t.Context(), "/e", nil, nil)))
		}
		first := <-ids
		require.Equal(t, first, <-ids)
		require.NotEqual(t, first, <-ids)
	})
}

func TestDeleteRangeGoesOnWhereAStepStopped(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		var finished atomic.Int32
		answer(t, s, fakekv.Match{RPC: frame.RPCArionUpdate}, func(q *arion.UpdateRequest) frame.Message {
			if step := updateOf(q).Steps[0]; key.Is(step.Key, "a") {
				return stepReply(kv.StepOutcome{Key: key.AppendOrdered(nil, "m")})
			} else if key.Is(step.Key, "m") && key.Is(step.End, "z") {
				finished.Add(1)
			}
			return stepReply(kv.StepOutcome{})
		})
		require.NoError(t, s.tab.Ordered().DeleteRange(t.Context(), "a", "z"))
		require.EqualValues(t, 8, finished.Load())
	})
}

// The hashes are those that Oxia's clients compute; they cut the range of 32 bits into equal parts.
func TestOrderedKeysLieWhereOxiasClientsLook(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.CreateTable("wide", 256)
		s.Script(fakekv.Match{Table: "wide"}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
		o, ctx := s.tab.Client().Table("wide").Ordered(), t.Context()
		for k, hash := range map[string]uint32{"": 953390274, "a": 513166879, "bar": 2687685474, "my-key": 4081679149, "/events/": 325533449} {
			for _, err := range []error{
				errOf(o.Get(ctx, k)), errOf(o.Put(ctx, k, nil)), errOf(o.Append(ctx, k, nil, nil)),
				errOf(o.GetWith(ctx, "other", k)), o.Delete(ctx, "other", client.With(k)),
			} {
				require.Equal(t, hash>>24, key.PartitionSlots(details(t, err).Partition, 256).From>>8, "%q", k)
			}
		}
	})
}

func TestScanOfWhatLiesDirectlyBelowAPath(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		o, ctx := serveOrdered(t, s), t.Context()
		byDepth := []string{"z", "/jobs", "/z", "/jobs/1", "/jobs/2", "/k/1", "/jobs/1/log"}
		for _, k := range byDepth {
			must(o.Put(ctx, k, nil))
		}
		require.Equal(t, byDepth, keysOf(o.Scan(ctx, "", "")))
		require.Equal(t, []string{"/jobs/1", "/jobs/2"}, keysOf(o.Scan(ctx, "/jobs/", "/jobs//")))
	})
}

// Whichever read fails, a scan gives a correct beginning, then the error, then nothing.
func TestOrderedScansWithEachReadFailing(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		var failIn atomic.Int32
		o, ctx, want := serveFailing(t, s, &failIn), t.Context(), strings.Fields("a b c d e f")
		for i, k := range want {
			must(o.Put(ctx, k, nil, client.Under("x", k), client.With(fmt.Sprint(i%2))))
		}
		for _, scan := range []iter.Seq2[client.OrderedRecord, error]{o.Scan(ctx, "", ""), o.Index("x").Scan(ctx, "", "")} {
			before := s.Count(frame.RPCArionRange)
			require.Equal(t, want, keysOf(scan))
			for failing := range s.Count(frame.RPCArionRange) - before {
				failIn.Store(int32(failing + 1))
				got, errs := []string{}, []error(nil)
				for r, err := range scan {
					got, errs = append(got, r.Key), append(errs, err)
				}
				last := len(got) - 1
				require.ErrorIs(t, errs[last], client.ErrStorage, "read %d", failing)
				require.Equal(t, want[:last], got[:last])
			}
		}
	})
}

func TestOptionsOfOrderedWritesReachTheServer(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		steps := s.OrderedSteps("jobs")
		o, ctx := s.tab.Client().Table("jobs").Ordered(), t.Context()
		require.EqualValues(t, 40, must(o.Put(ctx, "copied", nil, client.Keeping(40, 3))))
		require.EqualValues(t, 3, must(o.Get(ctx, "copied")).Modifications)
		require.ErrorIs(t, errOf(o.Put(ctx, "copied", nil, client.IfVersion(0))), client.ErrVersion, "0 is a version like any other")
		must(o.Append(ctx, "/e", nil, nil))
		must(o.Append(ctx, "/e", nil, []uint64{5, 0}))
		require.Equal(t, [][]uint64{{1}, {5, 0}}, [][]uint64{steps.Sent()[2].Deltas, steps.Sent()[3].Deltas})

		for status, want := range map[kv.Status]error{kv.NoOwner: client.ErrSessionEnded, kv.Invalid: client.ErrInvalidArgument} {
			s.reply(frame.RPCArionUpdate, stepReply(kv.StepOutcome{Status: status}))
			require.ErrorIs(t, errOf(o.Append(ctx, "/e", nil, nil)), want)
		}
		s.reply(frame.RPCArionRange, &arion.RangeResponse{Rows: []*arion.RangeRow{{}}})
		require.ErrorIs(t, errOf(o.Get(ctx, "copied")), client.ErrProtocol)
	})
}
