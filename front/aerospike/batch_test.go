package aerospike

import (
	"cmp"
	"math/rand/v2"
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

func TestRefusedBatches(t *testing.T) {
	s, c := alone(t)
	c.expect(aerospike.Parameter, batch())
	c.expect(aerospike.Parameter, batch().with(aerospike.FieldBatch, "\x00"))
	c.expect(aerospike.BatchTooLarge, batch().with(aerospike.FieldBatch, "\xff\xff\xff\xff\x00"))
	mixed := batch(add("s", 1, 1), add("secret", 1, 1), get("s", 2), add("s", 1, 1).op(bins.OpTouch, 0, "a_name_too_long_", ""))
	require.Equal(t, []uint8{aerospike.OK, aerospike.RoleViolation, aerospike.NotFound, aerospike.BinName, aerospike.OK}, results(s.dial("ada").stream(mixed)))
}
