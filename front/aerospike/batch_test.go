package aerospike

import (
	"cmp"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
)

// A batch gives what its rows would give one after the other.
func TestBatchAgainstModel(t *testing.T) {
	leader, follower := pair(t)
	leader.register()
	follower.register()
	random, model := rand.New(rand.NewPCG(1, 2)), map[int]int{}
	for _, s := range []*server{leader, follower} {
		var rows []request
		var want []int
		for range rowsAtOnce + 50 {
			i, returns := random.IntN(60), -1
			switch n := random.IntN(20); {
			case n == 0:
				model[i]++
				rows, returns = append(rows, about("s", i).calling("count")), model[i]
			case n == 1:
				rows = append(rows, add(strings.Repeat("s", maxSet+1), i, 1))
			case n < 5:
				rows = append(rows, remove("s", i))
				delete(model, i)
			case n < 14:
				rows, model[i] = append(rows, add("s", i, n)), model[i]+n
			default:
				rows, returns = append(rows, get("s", i)), cmp.Or(model[i], -1)
			}
			want = append(want, returns)
		}
		answers, result := s.dial("root").stream(batch(rows...))
		require.Zero(t, result)
		require.Len(t, answers, len(rows))
		for _, m := range answers {
			require.Equal(t, want[m.Timeout-100], number(m), "row %d", m.Timeout)
		}
	}
}

// One log entry has room for only a few of these writes, so the shard postpones the others.
func TestWritesToALargeRecordKeepTheirOrder(t *testing.T) {
	_, c := alone(t)
	const text = 3
	record := func() request { return add("s", 0, 1) }
	c.expect(aerospike.OK, record().op(bins.OpWrite, text, "large", strings.Repeat("v", 500_000)))
	var rows []request
	var want string
	for i := range 40 {
		mark := strconv.Itoa(i) + ","
		row := record().op(bins.OpWrite, text, "padding", strings.Repeat("v", 50_000))
		rows = append(rows, row.op(bins.OpAppend, text, "order", mark))
		want += mark
	}
	require.Equal(t, make([]uint8, len(rows)+1), results(c.stream(batch(rows...))))
	require.Equal(t, want, binsOf(c.call(get("s", 0)))["order"])
}

func TestRefusedBatches(t *testing.T) {
	s, c := alone(t)
	c.expect(aerospike.Parameter, batch())
	c.expect(aerospike.Parameter, batch().with(aerospike.FieldBatch, "\x00"))
	c.expect(aerospike.BatchTooLarge, batch().with(aerospike.FieldBatch, "\xff\xff\xff\xff\x00"))
	mixed := batch(add("s", 1, 1), add("secret", 1, 1), get("s", 2), add("s", 1, 1).op(bins.OpTouch, 0, "a_name_too_long_", ""))
	require.Equal(t, []uint8{aerospike.OK, aerospike.RoleViolation, aerospike.NotFound, aerospike.BinName, aerospike.OK}, results(s.dial("ada").stream(mixed)))
}

// rowOfKind writes a row as the protocol describes it, and returns what it says.
func rowOfKind(kind byte) ([]byte, aerospike.Message) {
	m := inSet("s").flags(aerospike.Info1Read, 0, 0, 0).op(bins.OpRead, 0, "n", "").Message
	b := append([]byte("\x01\x02\x03\x04"+digestOf("s", 1)), kind, m.Info1)
	if m.Timeout = 0; kind&0x02 != 0 {
		b, m.Info2, m.Info3 = append(b, 0x80, 0x40), 0x80, 0x40
	}
	if kind&0x10 != 0 {
		b, m.Info4 = append(b, 0x20), 0x20
	}
	if kind&0x04 != 0 {
		b, m.Generation = append(b, 5, 6), 0x0506
	}
	if kind&0x08 != 0 {
		b, m.TTL = append(b, 7, 8, 9, 10), 0x0708090a
	}
	return slices.Concat(b, []byte{0, 2, 0, 1}, m.Fields, m.Ops), m
}

func TestEveryKindOfRow(t *testing.T) {
	_, full := rowOfKind(0x1e)
	for kind := byte(0); kind < 0x20; kind += 2 {
		b, want := rowOfKind(kind)
		r, c := rowReader{rest: b, last: full}, new(command)
		require.True(t, r.next(c))
		require.Equal(t, want, c.request, "kind %#x inherits nothing from the row before", kind)
		require.EqualValues(t, 0x01020304, c.index)
		require.Empty(t, r.rest)
		for n := range b {
			require.False(t, (&rowReader{rest: b[:n]}).next(new(command)), "kind %#x cut at %d", kind, n)
		}
	}
}

func TestFirstRowHasNothingToRepeat(t *testing.T) {
	r, c := rowReader{rest: append(make([]byte, rowHead-1), rowRepeats)}, new(command)
	require.True(t, r.next(c))
	require.Equal(t, aerospike.Parameter, c.result())
}

func TestMostRowsOfABatch(t *testing.T) {
	for _, field := range []aerospike.FieldType{aerospike.FieldBatch, aerospike.FieldBatchWithSet} {
		s := offline()
		claim := func(rows int) error { return s.batch(new(request{}.with(field, u64(rows)[4:]+"\x00").Message)) }
		require.ErrorIs(t, claim(1_000_000), aerospike.ErrMessage, "it goes on to read them")
		require.NoError(t, claim(1_000_001))
		require.Equal(t, (&aerospike.Message{Info3: 1, Result: 151}).Frame(), s.out)
	}
}

// Together the rows' filters take several times the memory that is free.
func TestCostlyRowsRunInSmallerGroups(t *testing.T) {
	s, c := alone(t)
	c.fill(1)
	const taken = testBudget - 3*groupBytes
	s.budget.Add(taken)
	defer s.budget.Add(-taken)
	alwaysTrue := "\xdc\x10\x01\x10" + strings.Repeat("\xc3", 4096)
	require.Len(t, c.numbers(batch(slices.Repeat([]request{get("s", 0)}, 50)...).with(aerospike.FieldFilter, alwaysTrue)), 50)
}

// Once its answers cannot be sent, the rest of a batch would be written for a client that takes it
// for failed, and may be repeating it.
func TestBatchEndsWithTheGroupWhoseAnswersAreLost(t *testing.T) {
	s, c := alone(t)
	c.expect(aerospike.OK, add("s", 0, 0).op(bins.OpWrite, bins.ParticleBytes, "b", strings.Repeat("x", frameBytes)))
	rows := slices.Repeat([]request{get("s", 1)}, rowsAtOnce+1)
	rows[0], rows[rowsAtOnce] = get("s", 0), add("s", 2, 2)
	one, _ := s.detached()
	one.sink = func([]byte) error { return io.ErrClosedPipe }

	require.ErrorIs(t, one.batch(new(batch(rows...).Message)), io.ErrClosedPipe)
	c.expect(aerospike.NotFound, get("s", 2))
}
