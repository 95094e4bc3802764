package aerospike

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// Each record arrives once, or its partition is handed back to the client, which has cursors of its own.
func TestIndexQuerySendsNothingTwiceAfterALostPage(t *testing.T) {
	s, c := alone(t)
	all := c.fill(18)
	s.createIndex()
	for name, fail := range passingFaults {
		for page := range 6 {
			found, unavailable, result := s.queryWith(failingPage{before: page, fail: fail}, between(0, 99))
			require.Zero(t, result)
			require.Len(t, slices.Compact(slices.Sorted(slices.Values(found))), len(found), "%s at page %d", name, page)
			for _, i := range all {
				require.True(t, slices.Contains(found, i) || page > 0 && slices.Contains(unavailable, aerospike.PartitionOf([]byte(digestOf("s", i)))),
					"%s at page %d: record %d", name, page, i)
			}
		}
	}
}

func TestRangesIncludeBothEnds(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{})
	c, values := s.dial("root"), []int{math.MinInt64, -256, -1, 0, 1, 255, 256, math.MaxInt64}
	for i, n := range values {
		c.expect(aerospike.OK, add("s", i, n))
	}
	s.createIndex()
	for from := range values {
		for to := from; to < len(values); to++ {
			require.Equal(t, values[from:to+1], c.numbers(between(values[from], values[to])))
		}
	}
	records, _ := c.stream(between(math.MinInt64, math.MaxInt64))
	for i, r := range records {
		require.Equal(t, binary.LittleEndian.AppendUint64(nil, uint64(values[i])), r.Fields.Get(aerospike.FieldResumeValues))
	}
}

// Entries and records are read at different moments.
func TestIndexEntryIsCheckedAgainstItsRecord(t *testing.T) {
	search, _ := (&bins.Index{Bin: "n", Type: bins.ParticleInteger}).Search([]byte(u64(0)), []byte(u64(9)))
	record := func(set string, n int) []byte {
		stored, _, _ := bins.Apply(nil, []bins.Op{{Code: bins.OpWrite, Particle: bins.ParticleInteger, Name: "n", Value: []byte(u64(n))}}, bins.Env{})
		return (&row.Row{Generation: 1, Set: []byte(set), Bins: stored}).AppendTo(nil)
	}
	for name, tc := range map[string]struct {
		value   []byte
		matches bool
		code    uint8
	}{
		"unchanged":             {record("s", 5), true, 0},
		"has another entry now": {record("s", 6), false, 0},
		"of another set":        {record("x", 5), false, 0},
		"damaged row":           {record("s", 5)[:3], false, aerospike.ServerError},
		"damaged bins":          {record("s", 5)[:12], false, aerospike.ServerError},
	} {
		f := find{search: search}
		f.session, f.set = offline(), []byte("s")
		assert.Equal(t, tc.matches, f.matches([]byte(u64(5+math.MinInt64)), appendStored(nil, []byte(digestOf("s", 1))), &kv.Record{Value: tc.value}), name)
		assert.Equal(t, tc.code, f.code, name)
	}
}

func TestEachKindOfIndexThroughAFollower(t *testing.T) {
	leader, follower := pair(t)
	c := leader.dial("root")
	for i := range 4 { // l = [i, i+1], m = {i: i+2}
		b := byte(i)
		c.expect(aerospike.OK, add("s", i, i).op(bins.OpWrite, bins.ParticleList, "l", string([]byte{0x92, b, b + 1})).
			op(bins.OpWrite, bins.ParticleMap, "m", string([]byte{0x81, b, b + 2})))
	}
	two := func(bin string) request {
		return scan("s").with(aerospike.FieldIndexRange, string([]byte{1, byte(len(bin))})+bin+rangeOfN(2, 2)[3:])
	}
	const second, binN = "\x92\x10\x01", "\x93\x51\x02\xa1n"
	kinds := []struct {
		definition string
		request
		want []int
	}{
		{"bin=l;indextype=LIST", two("l").with(aerospike.FieldIndexType, "\x01"), []int{1, 2}},
		{"bin=m;indextype=mapkeys", two("m").with(aerospike.FieldIndexType, "\x02"), []int{2}},
		{"bin=m;indextype=mapvalues", two("m").with(aerospike.FieldIndexType, "\x03"), []int{0}},
		{"bin=l;context=" + encoded(second), two("l").with(aerospike.FieldIndexContext, second), []int{1}},
		{"exp=" + encoded(binN), two("").with(aerospike.FieldIndexExpression, binN), []int{2}},
	}
	leader.setPeers() // whom it would wait for
	for i, tc := range kinds {
		require.Equal(t, "ok", c.ask(fmt.Sprintf("sindex-create:ns=t;set=s;type=numeric;indexname=x%d;%s", i, tc.definition)))
	}
	leader.Await("the indexes", func() bool { leader.Host.Poke(); return !strings.Contains(c.ask("sindex-list"), "state=WO") })
	follower.Set(setting.IndexesName, setting.IndexesText(leader.Inventory.Indexes(gatetest.Table)))
	c = follower.dial("ada")
	for i, tc := range kinds {
		require.ElementsMatch(t, tc.want, c.numbers(tc.request), tc.definition)
		require.ElementsMatch(t, tc.want, c.numbers(two("").with(aerospike.FieldIndexName, fmt.Sprint("x", i))), tc.definition)
	}
}

func TestEachDigestToResumeNeedsItsValue(t *testing.T) {
	for values, want := range map[string]uint8{"": aerospike.Parameter, u64(1)[1:]: aerospike.Parameter, u64(1): aerospike.OK, u64(1) + u64(2): aerospike.Parameter} {
		m := inSet("s").with(aerospike.FieldDigests, digestOf("s", 1)).with(aerospike.FieldResumeValues, values)
		require.Equal(t, want, new(find).readCursors(m.Fields), "%d bytes", len(values))
	}
}
