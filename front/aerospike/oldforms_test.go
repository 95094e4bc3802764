package aerospike

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
)

func (m request) onList(kind byte, value string) request {
	if kind == bins.OpCDTModify {
		return m.flags(0, aerospike.Info2Write, 0, 0).op(kind, bins.ParticleBytes, "l", value)
	}
	return m.flags(aerospike.Info1Read, 0, 0, 0).op(kind, bins.ParticleBytes, "l", value)
}

func TestOlderListAndMapOperationsGiveTheSameResults(t *testing.T) {
	_, c := alone(t)
	for _, op := range []struct {
		kind           byte
		older, present string
	}{
		{bins.OpCDTModify, "\x00\x01\x91\x07", "\x92\x01\x07"},                                                     // append
		{bins.OpCDTModify, "\x00\x01\xdc\x00\x01\x80", "\x92\x01\x80"},                                             // append a map
		{bins.OpCDTModify, "\x00\x03\xdd\x00\x00\x00\x02\x00\x09", "\x93\x03\x00\x09"},                             // insert
		{bins.OpCDTModify, "\x00\x00\x91\x00", "\x92\x00\x00"},                                                     // set the order
		{bins.OpCDTModify, "\x00\xff\x92\x92\x10\x02\x93\x43\x01\x02", "\x93\xcc\xff\x92\x10\x02\x93\x43\x01\x02"}, // put, in a path
		{bins.OpCDTRead, "\x00\x10", "\x91\x10"},                                                                   // size
		{bins.OpCDTRead, "\x00\x10\x90", "\x91\x10"},
		{bins.OpCDTRead, "\x00\x12\x91\x00", "\x92\x12\x00"}, // get a range
	} {
		want, got := c.call(about("s", 1).onList(op.kind, op.present)), c.call(about("s", 2).onList(op.kind, op.older))
		require.Zero(t, want.Result, "%q", op.present)
		require.Equal(t, want, got, "%q", op.older)
	}
	require.Equal(t, map[string]string{"l": "\x93\x09\x07\x81\x01\x02"}, binsOf(c.call(get("s", 2))))

	size := map[string]string{"l": u64(4)}
	answers, _ := c.stream(batch(about("s", 1).onList(bins.OpCDTModify, "\x00\x01\x91\x07"), about("s", 2).onList(bins.OpCDTModify, "\x00\x01\x91\x07")))
	found, _ := c.stream(scan("s").onList(bins.OpCDTRead, "\x00\x10"))
	require.Len(t, append(answers, found...), 4)
	for _, m := range append(answers, found...) {
		require.Equal(t, size, binsOf(m))
	}
	for _, malformed := range []string{"\x00", "\x00\x01\x07", "\x00\x01\xdc\x00", "\x00\x01\xdc\xff\xff", "\x00\x01\x91", "\x00\xc0"} {
		c.expect(aerospike.Parameter, about("s", 1).onList(bins.OpCDTModify, malformed), "%q", malformed)
	}
}

func TestShortIntegersHaveNoSign(t *testing.T) {
	_, c := alone(t)
	write := about("s", 1).flags(0, aerospike.Info2Write, 0, 0)
	c.expect(aerospike.OK, write.op(bins.OpWrite, bins.ParticleInteger, "n", "\xff").op(bins.OpAdd, bins.ParticleInteger, "n", "\x00\x01\x00\x00"))
	c.expect(aerospike.Parameter, write.op(bins.OpAdd, bins.ParticleInteger, "n", "\x00\x00\x01"))
	require.Equal(t, 1<<16+255, number(c.call(get("s", 1))))
}

func TestOlderQueries(t *testing.T) {
	_, c := alone(t)
	c.expect(aerospike.OK, add("s", 1, 5).op(bins.OpWrite, bins.ParticleString, "other", "v"))
	records, _ := c.stream(scan("s").with(aerospike.FieldBinList, "\x03\x01n\x00\x04none"))
	require.Equal(t, map[string]string{"n": u64(5)}, binsOf(records[0]))
	for want, m := range map[uint8][]request{
		aerospike.Parameter:   {scan("s").with(aerospike.FieldBinList, "\x02\x01n"), scan("s").with(aerospike.FieldBinList, "\x01\x01n").op(bins.OpRead, 0, "n", "")},
		aerospike.Unsupported: {inSet("s").flags(aerospike.Info1Read, 0, 0, 0)}, // it names no partition
	} {
		for _, m := range m {
			c.expect(want, m)
		}
	}
	require.Equal(t, "ok", c.ask("sindex-create:ns=t;set=s;indexname=i;numbins=1;indexdata=n,NUMERIC;priority=normal"))
	require.Contains(t, c.ask("sindex-create:ns=t;indexname=j;numbins=2;indexdata=n,NUMERIC"), "ERROR:4:")
}

func TestAnOlderBatchRowDoesNotCountItsNamespace(t *testing.T) {
	_, c := alone(t)
	c.expect(aerospike.OK, add("", 1, 5))
	row := slices.Concat([]byte("\x00\x00\x00\x01\x00\x00\x00\x00\x00"), []byte(digestOf("", 1)), []byte("\x00\x03\x00\x00\x00\x00\x00\x00\x00\x02\x00t"))
	require.Equal(t, []int{5}, c.numbers(request{}.flags(aerospike.Info1Batch, 0, 0, 0).with(aerospike.FieldBatch, string(row))))
}

func TestAnOlderScanIsToldOfEachPartitionThatIsDone(t *testing.T) {
	_, c := alone(t)
	older := scan("s").with(aerospike.FieldPartitions, "\x07\x00\x08\x00\x00\x09").with(aerospike.FieldSocketTimeout, "\x00\x00\x00\x01")
	answers, _ := c.stream(older)
	var done []uint32
	for _, m := range answers {
		require.EqualValues(t, aerospike.Info3PartitionDone, m.Info3)
		require.Zero(t, m.Result)
		done = append(done, m.Generation)
	}
	require.Equal(t, []uint32{7, 8, 0x900}, done)
	require.Empty(t, c.numbers(older.flags(0, 0, aerospike.Info3PartitionDone, 0)))
}

func TestAReadNeedNotNameTheSet(t *testing.T) {
	s, c := alone(t)
	c.expect(aerospike.OK, add("other", 1, 5))
	read := get("other", 1).with(aerospike.FieldSet, "")
	require.Equal(t, []int{5}, c.numbers(batch(read)))
	c.expect(aerospike.Parameter, read.with(aerospike.FieldSet, "s"))
	ada := s.dial("ada") // may read the set s only
	ada.expect(aerospike.RoleViolation, read)
	ada.expect(aerospike.Parameter, read.with(aerospike.FieldSet, "s"))
}

func TestADeleteNeedNotNameTheSet(t *testing.T) {
	s, c := alone(t)
	remove := func(key int) request {
		return about("other", key).flags(0, aerospike.Info2Write|aerospike.Info2Delete, 0, 0).with(aerospike.FieldSet, "")
	}
	for key := range 4 {
		c.expect(aerospike.OK, add("other", key, 5))
	}
	s.dial("ada").expect(aerospike.RoleViolation, remove(0))
	c.expect(aerospike.Parameter, remove(0).with(aerospike.FieldSet, "s"))
	c.expect(aerospike.OK, remove(0))
	c.expect(aerospike.NotFound, remove(0))

	answers, _ := c.stream(batch(remove(1), remove(2), remove(3), add("other", 3, 1)))
	require.Len(t, answers, 4)
	c.expect(aerospike.NotFound, get("other", 1))
	c.expect(aerospike.NotFound, get("other", 2))
	require.Equal(t, 6, number(c.call(get("other", 3))), "a delete must not overtake a write")
}

func TestTheIncrementOfMemcachedStopsAtZero(t *testing.T) {
	_, c := alone(t)
	write := about("s", 1).flags(0, aerospike.Info2Write, 0, 0)
	integer := func(n int64) string { return string(binary.BigEndian.AppendUint64(nil, uint64(n))) }
	for _, n := range []struct{ old, by, want int64 }{
		{5, 2, 7}, {5, -2, 3}, {5, -6, 0}, {5, math.MinInt64, 0}, {-1, -2, -3}, {-1, 2, 1}, {math.MaxInt64, 1, math.MinInt64},
	} {
		c.expect(aerospike.OK, write.op(bins.OpWrite, bins.ParticleInteger, "n", integer(n.old)).op(bins.OpAdd, bins.ParticleInteger, "n", integer(n.by)+integer(9)))
		require.Equal(t, map[string]string{"n": integer(n.want)}, binsOf(c.call(get("s", 1))), n)
	}
	c.expect(bins.NotApplicable, write.op(bins.OpAdd, bins.ParticleInteger, "missing", integer(1)+integer(9)))
}

func FuzzUpdateCollectionOp(f *testing.F) {
	f.Add([]byte("\x00\x01\x91\x07"))
	f.Add([]byte("\x00\x03\xdd\x00\x00\x00\x02\x00\x09"))
	f.Fuzz(func(t *testing.T, value []byte) {
		op := bins.Op{Code: bins.OpCDTRead, Value: bytes.Clone(value)}
		updateCollectionOp(&op)
		once := bytes.Clone(op.Value)
		updateCollectionOp(&op) // as for a row that repeats another
		require.Equal(t, once, op.Value)
		require.Len(t, once, len(value))
	})
}
