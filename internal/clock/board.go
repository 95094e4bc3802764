package clock

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
)

const (
	// A clock that was not heard of for so long has no vote.
	silence = 10 * time.Second
	// followFor is how long Follow lasts: every node must have voted and believed.
	followFor = 10 * time.Second
)

// Board computes the median of all nodes' clocks on the meta leader. It is safe for concurrent use.
//
// It is neither stored nor replicated, and uses only the monotonic clock of its process. The
// cluster's time survives a change of leader in the nodes, which vote with what they hold.
type Board struct {
	now   func() time.Time
	scale int64
	born  time.Time

	mu     sync.Mutex
	clocks map[int64]reading
	follow time.Time // until then the wall clocks vote, not what the nodes made of them
}

// reading is a clock on the scale, in microseconds.
type reading struct {
	wall, held int64
	at         time.Time
}

// NewBoard makes a board.
func NewBoard() *Board { return newBoard(time.Now) }

func newBoard(now func() time.Time) *Board {
	return &Board{now: now, born: now(), scale: 1 + rand.Int64N(1<<62), clocks: map[int64]reading{}}
}

// Answer records a node's vote and returns the median. came is when the request arrived, which lets
// the node subtract the time spent here from its round trip. A reading against the scale of another
// Board cannot be compared and is ignored; the answer supplies the right scale.
func (b *Board) Answer(node int64, r *arion.ClockReading, came time.Time) *arion.ClockAnswer {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.now()
	if r != nil && r.Scale == b.scale {
		b.clocks[node] = reading{r.WallUs, r.HeldUs, now}
	}
	median, clocks := b.medianLocked(now)
	return &arion.ClockAnswer{
		Scale: b.scale, AtUs: now.Sub(b.born).Microseconds(), TookUs: now.Sub(came).Microseconds(),
		Clocks: int32(clocks), TimeUs: median,
	}
}

// medianLocked drops expired readings and returns the median offset and the number of votes. With
// an even number it takes the earlier one, since expiring records late is safer than expiring them
// early.
func (b *Board) medianLocked(now time.Time) (us int64, clocks int) {
	var votes []int64
	for node, r := range b.clocks {
		switch {
		case now.Sub(r.at) > silence:
			delete(b.clocks, node)
		case now.Before(b.follow):
			votes = append(votes, r.wall)
		default:
			votes = append(votes, r.held)
		}
	}
	if len(votes) == 0 {
		return 0, 0
	}
	slices.Sort(votes)
	return votes[(len(votes)-1)/2], len(votes)
}

// Follow makes the cluster's time leap to the median of the wall clocks.
func (b *Board) Follow() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.follow = b.now().Add(followFor)
}

// Ahead returns how far each node's wall clock is ahead of the median, by node id. With fewer than
// Enough clocks, the nodes may not be using that median.
func (b *Board) Ahead() map[int64]time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	median, clocks := b.medianLocked(b.now())
	ahead := make(map[int64]time.Duration, clocks)
	for node, r := range b.clocks {
		ahead[node] = time.Duration(r.wall-median) * time.Microsecond
	}
	return ahead
}
