package aerospike

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/test/gatetest"
)

const createN = "sindex-create:namespace=t;set=s;indexname=by_n;bin=n;type=numeric"

func indexOfN(t *testing.T) string {
	x, err := indexDefinition(new(parseQuestion(createN)))
	require.NoError(t, err)
	return setting.IndexesText([]setting.Index{x})
}

func (s *server) createIndex() {
	s.Set(setting.IndexesName, indexOfN(s.t))
	c := s.dial("root")
	s.Await("the index", func() bool {
		s.Host.Poke()
		return strings.Contains(c.ask("sindex/t/by_n"), "load_pct=100;")
	})
}

func rangeOfN(from, to int) string {
	return "\x01\x01n\x01" + "\x00\x00\x00\x08" + u64(from) + "\x00\x00\x00\x08" + u64(to)
}

func between(from, to int) request {
	return scan("s").with(aerospike.FieldIndexRange, rangeOfN(from, to))
}

// paginate asks for a few records at a time, and keeps a cursor for each partition as clients do.
func (c *client) paginate(m request, size int) (all []int) {
	last := map[int]aerospike.Fields{}
	for {
		var partitions, digests, values []byte
		for p := range aerospike.Partitions {
			if f, begun := last[p]; begun {
				digests, values = append(digests, f.Get(aerospike.FieldDigest)...), append(values, f.Get(aerospike.FieldResumeValues)...)
			} else {
				partitions = binary.LittleEndian.AppendUint16(partitions, uint16(p))
			}
		}
		page, result := c.stream(m.with(aerospike.FieldPartitions, string(partitions)).with(aerospike.FieldDigests, string(digests)).
			with(aerospike.FieldResumeValues, string(values)).with(aerospike.FieldMaxRecords, u64(size)))
		require.Zero(c.t, result)
		require.LessOrEqual(c.t, len(page), size)
		for _, r := range page {
			require.NotContains(c.t, all, number(r))
			all, last[aerospike.PartitionOf(r.Fields.Get(aerospike.FieldDigest))] = append(all, number(r)), r.Fields
		}
		if len(page) < size {
			return all
		}
	}
}

func TestPagesHaveEachRecordOnce(t *testing.T) {
	leader, follower := pair(t)
	var all []int
	c := leader.dial("root")
	for i := range 30 { // crowded into the partitions at the ends of the shards
		p := binary.LittleEndian.AppendUint16(nil, []uint16{0, 2047, 2048, 4095}[i%4])
		c.expect(aerospike.OK, add("s", i, i-15).with(aerospike.FieldDigest, string(p)+digestOf("s", i)[2:]))
		all = append(all, i-15)
	}
	c.expect(aerospike.OK, add("other", 0, 0))
	leader.createIndex()
	follower.Set(setting.IndexesName, indexOfN(t))
	for _, c := range []*client{c, follower.dial("root")} {
		for _, size := range []int{7, 100} {
			require.ElementsMatch(t, all, c.paginate(scan("s"), size))
			require.ElementsMatch(t, all[:20], c.paginate(scan("s").below(5), size))
			require.ElementsMatch(t, all[5:26], c.paginate(between(-10, 10), size))
			require.ElementsMatch(t, all[5:20], c.paginate(between(-10, 10).below(5), size))
		}
	}
}

func TestLargeRecordsSpanPages(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{})
	c := s.dial("root")
	all := c.fill(10)
	for i := range all {
		c.expect(aerospike.OK, add("s", i, 0).op(bins.OpWrite, bins.ParticleBytes, "pad", strings.Repeat("x", pageBytes/7)))
	}
	s.createIndex()
	for _, free := range []int64{testBudget, pageBytes / 2} { // pages also end for lack of memory
		s.budget.Add(testBudget - free)
		scanned, found := c.numbers(scan("s")), c.numbers(between(0, 99))
		s.budget.Add(free - testBudget)
		require.ElementsMatch(t, all, scanned, "%d bytes free", free)
		require.ElementsMatch(t, all, found, "%d bytes free", free)
	}
}

func TestScanWithoutMemoryEnds(t *testing.T) {
	s, c := alone(t)
	c.expect(aerospike.OK, add("s", 1, 1).op(bins.OpWrite, bins.ParticleBytes, "pad", strings.Repeat("x", pageBytes/2)))
	s.budget.Add(testBudget)
	defer s.budget.Add(-testBudget)
	records, result := c.stream(scan("s"))
	require.True(t, result == aerospike.Overload || len(records) == 1, "result %d with %d records", result, len(records))
}

func TestWhatAScanReturnsOfARecord(t *testing.T) {
	_, c := alone(t)
	c.expect(aerospike.OK, add("s", 1, 7).op(bins.OpWrite, bins.ParticleString, "name", "ada").with(aerospike.FieldUserKey, "\x01"+u64(1)))
	for _, tc := range []struct {
		request
		want map[string]string
	}{
		{scan(""), map[string]string{"n": u64(7), "name": "ada"}},
		{scan("s").op(bins.OpRead, 0, "name", ""), map[string]string{"name": "ada"}},
		{scan("s").flags(aerospike.Info1NoBins, 0, 0, 0), map[string]string{}},
	} {
		records, _ := c.stream(tc.request)
		require.Len(t, records, 1)
		require.Equal(t, tc.want, binsOf(records[0]))
		require.EqualValues(t, "s", records[0].Fields.Get(aerospike.FieldSet))
		require.EqualValues(t, "\x01"+u64(1), records[0].Fields.Get(aerospike.FieldUserKey))
	}
}

func TestScanKeepsItsRate(t *testing.T) {
	_, c := alone(t)
	all, begin := c.fill(20), time.Now()
	require.ElementsMatch(t, all, c.numbers(scan("s").with(aerospike.FieldRecordsPerSec, "\x00\x00\x00\xc8")))
	require.GreaterOrEqual(t, time.Since(begin), 20*time.Second/200)
}

func TestRefusedQueries(t *testing.T) {
	s, c := alone(t)
	c.expect(aerospike.NoIndex, between(0, 1))
	s.createIndex()
	c.expect(aerospike.NoIndex, between(0, 1).with(aerospike.FieldSet, "other"))
	c.expect(aerospike.NoIndex, between(0, 1).with(aerospike.FieldIndexName, "by_m"))
	c.expect(aerospike.NoIndex, between(0, 1).with(aerospike.FieldIndexType, "\x01"))
	c.expect(aerospike.Unsupported, scan("s").with(aerospike.FieldTransaction, u64(1)))
	s.budget.Add(testBudget / 2)
	c.expect(aerospike.Overload, scan("s").with(aerospike.FieldFilter, strings.Repeat("x", testBudget/2/filterFactor)))
	s.budget.Add(-testBudget / 2)
	for name, m := range map[string]request{
		"half a partition":     scan("s").with(aerospike.FieldPartitions, "\x01"),
		"short digest":         scan("s").with(aerospike.FieldDigests, "short"),
		"broken filter":        scan("s").with(aerospike.FieldFilter, "\x93"),
		"write among reads":    scan("s").op(bins.OpAdd, bins.ParticleInteger, "n", u64(1)),
		"digest without value": between(0, 1).with(aerospike.FieldDigests, digestOf("s", 1)),
		"two ranges":           scan("s").with(aerospike.FieldIndexRange, "\x02"+rangeOfN(0, 1)[1:]),
		"bytes behind a range": scan("s").with(aerospike.FieldIndexRange, rangeOfN(0, 1)+"x"),
		"huge bound":           scan("s").with(aerospike.FieldIndexRange, "\x01\x01n\x01\xff\xff\xff\xff"),
	} {
		c.expect(aerospike.Parameter, m, name)
	}
	for n := range len(rangeOfN(0, 1)) {
		c.expect(aerospike.Parameter, scan("s").with(aerospike.FieldIndexRange, rangeOfN(0, 1)[:n]), "range cut at %d", n)
	}
	s.Set(setting.DenyClients, "timeout*read")
	c.expect(aerospike.Forbidden, scan("s"))
	c.expect(aerospike.Forbidden, between(0, 1))
}

// damagedDigest also passes for the key of a plain put.
var damagedDigest = string(make([]byte, aerospike.DigestLen))

// damage replaces the stored value of that record, behind the back of the front.
func (s *server) damage(value []byte) {
	stored, done := appendStored(nil, []byte(damagedDigest)), make(chan error, 1)
	s.Host.Route(gatetest.Table).At(binary.BigEndian.Uint16(stored)).Write(&kv.Put{Key: stored, Value: value}, func(_ kv.Outcome, err error) { done <- err })
	require.NoError(s.t, <-done)
}

func TestDamagedRecordFailsWhateverReadsIt(t *testing.T) {
	leader, follower := pair(t)
	leader.register()
	c := leader.dial("root")
	c.fill(5)
	for id, value := range [][]byte{[]byte("no row"), (&row.Row{Generation: 1, Set: []byte("s"), Bins: []byte("no bins")}).AppendTo(nil)} {
		leader.damage(value)
		for i, m := range []request{scan(""), scan("s"), scan("s").below(9), scan("s").op(bins.OpRead, 0, "n", "")} {
			for _, c := range []*client{c, follower.dial("root")} {
				_, result := c.stream(m)
				require.Equal(t, aerospike.ServerError, result, "scan %d of %q", i, value)
			}
		}
		c.expect(aerospike.ServerError, get("s", 0).with(aerospike.FieldDigest, damagedDigest))
		c.expect(aerospike.ServerError, scan("s").naming("sum"))
		require.NotZero(t, c.call(inSet("s").with(aerospike.FieldDigest, damagedDigest).calling("peek")).Result)
		c.expect(aerospike.OK, inSet("s").below(9).adding(0).asJob(id))
		require.Regexp(t, "^ERROR:1:.*only some", leader.awaitJob(id))
	}
}

// failingPage stands between a query and the gate. It cuts pages to three records, and loses one
// after it was read, as the gate does when the engine fails in the middle of a page.
type failingPage struct {
	gate.Caller
	before int // pages that succeed first
	fail   func(gate.Caller)
}

func (f *failingPage) Query(slots key.Slots) (kv.Query, error) {
	q, err := f.Caller.Query(slots)
	switch q := q.(type) {
	case *kv.Range:
		q.MaxRows = 3
	case *kv.Find:
		q.MaxRows = 3
	}
	return q, err
}

func (f *failingPage) Rows(rows kv.Rows) {
	if f.before--; f.before != -1 {
		f.Caller.Rows(rows)
		return
	}
	rows.Release()
	f.fail(f.Caller)
}

// queryWith runs a scan or an index query, and returns the numbers of its records, the partitions that
// it calls unavailable, and its result.
func (s *server) queryWith(fault failingPage, m request) (found, unavailable []int, result uint8) {
	one, sent := s.detached()
	f := new(find)
	run := f.run
	if fault.Caller = f; m.Fields.Get(aerospike.FieldIndexRange) == nil {
		fault.Caller, run = &f.query, f.query.run
	}
	f.bind(one, &m.Message, &fault)
	require.NoError(s.t, errors.Join(run(), one.flush()))
	require.Negative(s.t, fault.before, "the fault was not reached")
	for _, m := range *sent {
		switch m.Info3 {
		case aerospike.Info3Last:
			result = m.Result
		case aerospike.Info3PartitionDone:
			unavailable = append(unavailable, int(m.Generation))
		default:
			found = append(found, number(m))
		}
	}
	return found, unavailable, result
}

var passingFaults = map[string]func(gate.Caller){
	"the replica yields": func(c gate.Caller) { c.Refuse(kv.ErrNotLeader) },
	"the engine closes":  func(c gate.Caller) { c.Rows(kv.Rows{Status: kv.Closing}) },
}

func TestScanReadsALostPageAgain(t *testing.T) {
	s, c := alone(t)
	all := c.fill(18)
	for name, fail := range passingFaults {
		for page := range 6 {
			found, unavailable, result := s.queryWith(failingPage{before: page, fail: fail}, scan("s"))
			require.ElementsMatch(t, all, found, "%s at page %d", name, page)
			require.Empty(t, unavailable)
			require.Zero(t, result)
		}
	}
}

func TestFailedPageEndsAQueryWithItsReason(t *testing.T) {
	s, c := alone(t)
	c.fill(18)
	s.createIndex()
	s.indexWait = 0
	for want, fail := range map[uint8]func(gate.Caller){
		aerospike.ServerError:   func(c gate.Caller) { c.Rows(kv.Rows{Status: kv.Corrupt}) },
		aerospike.IndexNotReady: func(c gate.Caller) { c.Rows(kv.Rows{Status: kv.Unmet}) },
		aerospike.Overload:      func(c gate.Caller) { c.Refuse(kv.ErrBusy) },
	} {
		for _, m := range []request{scan("s"), between(0, 99)} {
			found, unavailable, result := s.queryWith(failingPage{before: 1, fail: fail}, m)
			require.Equal(t, want, result)
			require.Len(t, found, 3)
			require.Empty(t, unavailable)
		}
	}
}

// Some partitions are wanted whole, some behind a digest that need not exist, and some not at all.
func TestPartitionsAndCursorsAgainstModel(t *testing.T) {
	leader, follower := pair(t)
	random, partitions := rand.New(rand.NewPCG(9, 10)), []uint16{0, 1, 2, 2046, 2047, 2048, 2049, 4095}
	digest := func(p uint16, rank int) string {
		return string(append(binary.LittleEndian.AppendUint16(nil, p), bytes.Repeat([]byte{byte(rank)}, 18)...))
	}
	var rows []request
	for _, p := range partitions {
		for rank := 1; rank < 8; rank += 2 { // all have one value, so the index orders them by digest too
			rows = append(rows, add("s", 0, -1).with(aerospike.FieldDigest, digest(p, rank)))
		}
	}
	clients := []*client{leader.dial("root"), follower.dial("root")}
	clients[0].numbers(batch(rows...))
	leader.createIndex()
	follower.Set(setting.IndexesName, indexOfN(t))
	for range 60 {
		var whole, digests, values string
		want, got := map[int][]string{}, map[int][]string{}
		for _, i := range random.Perm(len(partitions))[:random.IntN(len(partitions)+1)] {
			p, after := partitions[i], oneOf(random, -1, random.IntN(9))
			if after < 0 {
				whole += digest(p, 0)[:2]
			} else {
				digests, values = digests+digest(p, after), values+u64(-1)
			}
			for rank := (after + 1) | 1; rank < 8; rank += 2 {
				want[int(p)] = append(want[int(p)], digest(p, rank))
			}
		}
		m := oneOf(random, scan("s"), between(-1, -1).with(aerospike.FieldResumeValues, values))
		records, result := oneOf(random, clients...).stream(m.with(aerospike.FieldPartitions, whole).with(aerospike.FieldDigests, digests))
		require.Zero(t, result)
		for _, r := range records {
			d := r.Fields.Get(aerospike.FieldDigest)
			got[aerospike.PartitionOf(d)] = append(got[aerospike.PartitionOf(d)], string(d))
		}
		require.Equal(t, want, got)
	}
}

func TestRecordsWithoutASelectedBinAreLeftOut(t *testing.T) {
	_, c := alone(t)
	c.fill(10)
	c.expect(aerospike.OK, add("s", 7, 0).op(bins.OpWrite, bins.ParticleString, "name", "ada"))
	records, _ := c.stream(scan("s").op(bins.OpRead, 0, "name", "").with(aerospike.FieldMaxRecords, u64(1)))
	require.Len(t, records, 1, "nor do they count towards the limit")
	require.EqualValues(t, digestOf("s", 7), records[0].Fields.Get(aerospike.FieldDigest))
}

// Every page runs out of time after its first thousand rows, none of which is alive.
func TestScanGetsPastPagesOfDeadRecords(t *testing.T) {
	t.Parallel()
	faults, ahead := new(faulty.Plan), new(atomic.Int64)
	s := serve(t, gatetest.Options{Faults: faults, Skew: func() time.Duration { return time.Duration(ahead.Load()) }})
	c := s.dial("root")
	var rows []request
	for i := range 1200 {
		rows = append(rows, add("old", i, i).living(100))
	}
	c.numbers(batch(rows...))
	ahead.Store(int64(200 * time.Second))
	last := 0
	for aerospike.PartitionOf([]byte(digestOf("s", last))) < aerospike.Partitions-50 {
		last++
	}
	c.expect(aerospike.OK, add("s", last, 7))
	s.Set("replica.rocksdb_iteration_threshold_time_ms", "1")
	faults.Add(faulty.Fault{Op: faulty.Next, Delay: 2 * time.Millisecond})

	reader, sent := s.detached()
	take, pages := reader.sink, 0
	reader.sink = func(frames []byte) error {
		pages++
		require.Less(t, pages, 10, "the scan reads the same page again and again")
		return take(frames)
	}
	require.NoError(t, reader.query(new(scan("").Message)))
	require.Len(t, *sent, 1)
	require.Equal(t, 7, number((*sent)[0]))
}
