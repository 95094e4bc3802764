package apply

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
)

const level12, level13 = int32(release.Aerospike82) - 1, int32(release.Aerospike82)

func (r *replica) atLevel(level int32, sec uint32, w kv.Write) kv.Outcome {
	return r.run(entry(command.Header{StampMS: stampAt(sec), Level: level}, w))[0]
}

func encodedOp(code, particle byte, name, value string) []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(4+len(name)+len(value)))
	return append(append(b, code, particle, 0, byte(len(name))), name+value...)
}

func operateOn(name string, ttl uint32, ops []byte) *kv.Operate {
	return &kv.Operate{Key: fmt.Appendf(nil, "%22s", name), TTL: ttl, Ops: ops, Level1: true, Level2: true}
}

func TestRecordsLiveThroughTheirLastSecond(t *testing.T) {
	r := newReplica(t)
	write := func(level int32, sec uint32, name string, ttl uint32) *kv.Operated {
		return r.atLevel(level, sec, operateOn(name, ttl, []byte(addOne))).Operated
	}
	require.Equal(t, &kv.Operated{Generation: 1, Expire: now + 1}, write(level12, now, "old", 1))
	require.Equal(t, &kv.Operated{Generation: 1, Expire: now + 1}, write(level13, now, "new", 1))
	require.Equal(t, &kv.Operated{Generation: 2, Expire: now + 1}, write(level13, now, "old", kv.TTLKeep))
	require.Equal(t, &kv.Operated{Generation: 2, Expire: now + 1}, write(level13, now, "new", kv.TTLKeep))

	require.Equal(t, &kv.Operated{Generation: 1}, write(level13, now+1, "old", kv.TTLKeep), "it has expired")
	require.Equal(t, &kv.Operated{Generation: 3, Expire: now + 1}, write(level13, now+1, "new", kv.TTLKeep))
	require.Equal(t, &kv.Operated{Generation: 1}, write(level13, now+2, "new", kv.TTLKeep), "it has expired")
}

// A duplication can bring a marked row to a cluster that still has servers of level 12.
func TestExtraSecondIsIgnoredBelowItsLevel(t *testing.T) {
	marked := row.Row{Generation: 1, Bins: []byte("\x01\x01a\x03\x01v"), ExtraSecond: true}
	before := &kv.Record{Value: marked.AppendTo(nil), Expire: now + 5}
	after, out, err := row.Write(operateOn("k", kv.TTLKeep, []byte(addOne)), before, row.Now{Sec: now, Level: level12})
	require.NoError(t, err)
	require.False(t, after.Row.ExtraSecond)
	require.EqualValues(t, now+5, out.Expire)
}

func TestSubcodesWaitForTheirLevel(t *testing.T) {
	r := newReplica(t)
	r.atLevel(level12, now, operateOn("k", 0, encodedOp(bins.OpWrite, bins.ParticleList, "b", "\x90")))
	pop := operateOn("k", 0, encodedOp(bins.OpCDTModify, 0, "b", "\x92\x05\x09"))
	for level, subcode := range map[int32]uint8{level12: 0, level13: bins.SubIndex} {
		var sent kv.Outcome
		require.NoError(t, kv.DecodeOutcome(&sent, kv.AppendOutcome(nil, new(r.atLevel(level, now, pop)))))
		require.Equal(t, &kv.Operated{Code: bins.NotApplicable, Subcode: subcode, Generation: 1}, sent.Operated)
	}
}

func appendWithDeltas(deltas ...uint64) kv.Write {
	s := plainStep(kv.ActAppend, "q")
	s.Deltas = deltas
	return steps(s)
}

func TestSequenceWithFewerDeltas(t *testing.T) {
	r := newReplica(t)
	r.atLevel(level12, now, appendWithDeltas(1, 5))
	require.Equal(t, kv.Invalid, r.atLevel(level12, now, appendWithDeltas(1)).Steps[0].Status)
	next := r.atLevel(level13, now, appendWithDeltas(1)).Steps[0].Key
	require.Equal(t, fmt.Sprintf("q-%020d-%020d", 2, 5), string(key.AppendUnordered(nil, next)))

	indexed := plainStep(kv.ActAppend, "q")
	indexed.Deltas = []uint64{1}
	for i := range maxIndexedPadding/key.SequencePartLen + 1 {
		indexed.Indexes = append(indexed.Indexes, kv.IndexKey{Index: fmt.Append(nil, i), Key: indexed.Key})
	}
	require.Equal(t, kv.Invalid, r.atLevel(level13, now, steps(indexed)).Steps[0].Status)
	indexed.Indexes = indexed.Indexes[1:]
	require.Equal(t, kv.OK, r.atLevel(level13, now, steps(indexed)).Steps[0].Status)
}

func TestSequenceLimitsOmittedDeltas(t *testing.T) {
	r := newReplica(t)
	r.atLevel(level13, now, appendWithDeltas(slices.Repeat([]uint64{1}, 18)...))
	require.Equal(t, kv.Invalid, r.atLevel(level13, now, appendWithDeltas(1)).Steps[0].Status)
	require.Equal(t, kv.OK, r.atLevel(level13, now, appendWithDeltas(1, 0)).Steps[0].Status)
}

// sizeOfB is an expression with an operation that only level 13 knows.
const sizeOfB = "\x95\x7f\x02\x00\x91\xcc\xfd\x93\x51\x04\xa1b"

func TestRevisedIndexKeepsItsRules(t *testing.T) {
	r, def := newReplica(t), bins.Index{Type: bins.ParticleInteger, Expression: sizeOfB, Revised: true}
	add := &kv.Index{Slots: key.AllSlots, Do: kv.IndexAdd, Def: def}
	r.atLevel(level13, now, add)
	stored, err := kv.DecodeIndexes(r.State().Indexes.AppendTo(nil))
	require.NoError(t, err)
	require.Equal(t, def, stored.All[0].Index)
	require.Equal(t, level13, stored.ReleaseLevel())
}

// ofOperations returns writes whose results differ between levels 12 and 13, for the replay corpus.
func (h *history) ofOperations() kv.Write {
	const orderedList, mixedList = "\x95\xc7\x00\x01\x0a\x14\x14\x28", "\x93\xc0\x05\xa2\x03a"
	ops := encodedOp(bins.OpWrite, bins.ParticleList, "b", oneOf(h, orderedList, mixedList))
	ops = append(ops, encodedOp(bins.OpWrite, bins.ParticleString, "s", oneOf(h, "1e5", "\xff", "1.5"))...)
	ops = append(ops, encodedOp(bins.OpWrite, bins.ParticleBytes, "y", "hello")...)
	on := func(code byte, bin, request string) []byte { return encodedOp(code, 0, bin, request) }
	ops = append(ops, oneOf(h,
		on(bins.OpCDTRead, "b", "\x92\x11\x00"),                                     // an element that may be nil
		on(bins.OpCDTRead, "b", "\x93\x17\x02\x93\x28\x14\x14"),                     // a list of values
		on(bins.OpCDTRead, "b", "\x93\xcc\xfe\x92\x04\xc3\x0a"),                     // the count of a selection
		on(bins.OpCDTRead, "b", "\x93\xcc\xfe\x92\xcd\x04\x19\x92\x00\x01\x0b"),     // an inverted range of ranks
		on(bins.OpCDTModify, "b", "\x92\x05\x09"),                                   // an index out of bounds
		on(bins.OpCDTModify, "b", "\x93\xcc\xff\x93\x01\x10\x09\x91\x0b"),           // an optional path
		on(bins.OpTextModify, "b", "\x93\xcc\xff\x92\x10\x09\x93\x43\xa2\x03!\x04"), // no fail
		on(bins.OpTextModify, "s", "\x92\x41\xce\x01\x00\x00\x00"),                  // too many repetitions
		on(bins.OpTextRead, "s", "\x91\x0a"),                                        // is it numeric?
		on(bins.OpBitsRead, "y", "\x92\x37\x01"),                                    // base64 from an offset
		on(bins.OpExpWrite, "n", "\x92"+sizeOfB+"\x00"),
		on(bins.OpExpWrite, "n", "\x92\x91\x45\x00"), // the TTL
	)...)
	if h.IntN(20) == 0 {
		def := bins.Index{Type: bins.ParticleInteger, Expression: sizeOfB, Revised: h.coin()}
		return &kv.Index{Slots: key.AllSlots, Def: def, Do: oneOf(h, kv.IndexAdd, kv.IndexBuild, kv.IndexDrop)}
	}
	return operateOn(fmt.Sprint(h.IntN(4)), oneOf[uint32](h, 1, 2, kv.TTLKeep, kv.TTLDefault), ops)
}

func (h *history) ofSequences() kv.Write {
	return appendWithDeltas([]uint64{1, 2, 3}[:1+h.IntN(3)]...)
}
