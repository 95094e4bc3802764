package bench

import (
	"cmp"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Writes and reads of one register overlap at random. A write takes effect before it is acknowledged,
// never if it is refused, and at any later time if its outcome is unknown. Whatever the register holds
// during a read must pass. Before the first unknown outcome, anything older must not.
func TestLedgerAgainstARegister(t *testing.T) {
	zeros := make(noise, checkedHeader)
	for seed := range uint64(100) {
		rng, l := rand.New(rand.NewPCG(seed, 0)), newLedger(time.Unix(1, 0))
		value := func(sequence uint64) []byte {
			return zeros.checked(rng, Sizes{checkedHeader, checkedHeader}, 7, sequence, nil)
		}
		var stored, lost uint64
		write := func() {
			sequence, ok := l.begin(7)
			require.True(t, ok)
			switch n := rng.IntN(10); {
			case n == 0:
				lost = sequence
				l.end(7, sequence, false, true)
			case n < 4:
				stored = cmp.Or(lost, stored)
				l.end(7, sequence, false, false)
			default:
				stored = sequence
				l.end(7, sequence, true, false)
			}
		}
		for range 10 {
			least, before := l.least(7), stored
			write()
			read := stored
			write()
			require.NoError(t, l.judge(7, value(read), read > 0, least), "seed %d", seed)
			if lost == 0 && before > 0 {
				require.ErrorIs(t, l.judge(7, value(before-1), true, least), errStale)
				require.ErrorIs(t, l.judge(7, nil, false, least), errLost)
			}
		}
	}
}
