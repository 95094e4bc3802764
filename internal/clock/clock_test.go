package clock

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/obs"
)

// world is running time, which tests move, and nodes that exchange their clocks with
// a leading meta server.
type world struct {
	t     *testing.T
	now   time.Time
	board *Board
	nodes []*node
}

type node struct {
	*Clock
	skew time.Duration
	way  time.Duration // of a message, in one direction
}

func newWorld(t *testing.T, nodes int) *world {
	w := &world{t: t, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	w.board = newBoard(w.running)
	for range nodes {
		w.add()
	}
	return w
}

func (w *world) running() time.Time { return w.now }

func (w *world) add() *node {
	n := &node{}
	n.restart(w)
	w.nodes = append(w.nodes, n)
	return n
}

func (n *node) restart(w *world) {
	n.Clock = New(Options{
		now: w.running, Skew: func() time.Duration { return n.skew }, uptime: func() time.Duration { return 0 },
	})
}

func (w *world) exchange(i int, n *node) {
	sent, r := w.now, n.Reading()
	w.now = w.now.Add(n.way)
	a := w.board.Answer(int64(i+1), r, w.now)
	w.now = w.now.Add(n.way)
	n.Learn(sent, a)
}

// pass lets time go by, with an exchange of every node once a second.
func (w *world) pass(d time.Duration) {
	for end := w.now.Add(d); w.now.Before(end); {
		next := w.now.Add(time.Second)
		for i, n := range w.nodes {
			w.exchange(i, n)
		}
		w.now = next
	}
}

// off is how far the time of a node is from the truth.
func (w *world) off(n *node) time.Duration { return n.Now().Sub(w.now) }

func TestOneWrongClock(t *testing.T) {
	for _, skew := range []time.Duration{
		time.Hour, -time.Hour, 8 * 24 * time.Hour, -8 * 24 * time.Hour, 10 * 365 * 24 * time.Hour, -10 * 365 * 24 * time.Hour,
	} {
		t.Run(skew.String(), func(t *testing.T) {
			w := newWorld(t, 4)
			w.pass(5 * time.Second)
			wrong := w.nodes[0]
			wrong.skew = skew
			require.InDelta(t, 0, w.off(wrong), float64(Tolerance), "it is not followed from the first moment on")
			w.pass(time.Hour)
			require.InDelta(t, 0, w.off(wrong), float64(Tolerance))
			require.Zero(t, w.off(w.nodes[1]))
			off, known := wrong.Off()
			require.True(t, known)
			require.InDelta(t, skew, off, float64(time.Millisecond))

			wrong.restart(w)
			w.exchange(0, wrong)
			require.InDelta(t, 0, w.off(wrong), float64(Tolerance), "one answer is enough for a new life")
			wrong.skew = 0
			require.Zero(t, w.off(wrong), "and it may be right again")
		})
	}
}

func TestWrongFromTheStart(t *testing.T) {
	w := newWorld(t, 4)
	w.nodes[2].skew = 10 * 365 * 24 * time.Hour
	w.pass(2 * time.Second)
	for _, n := range w.nodes {
		require.InDelta(t, 0, w.off(n), float64(Tolerance))
	}
	require.InDelta(t, w.nodes[2].skew, w.board.Ahead()[3], float64(time.Millisecond))
}

func TestFewClocks(t *testing.T) {
	w := newWorld(t, 2)
	w.nodes[0].skew = time.Hour
	w.pass(10 * time.Second)
	require.False(t, w.nodes[0].Known())
	require.Equal(t, time.Hour, w.off(w.nodes[0]), "nobody can tell which of two is wrong")
	require.Equal(t, map[int64]time.Duration{1: time.Hour, 2: 0}, w.board.Ahead())
	off, _ := w.nodes[0].Off()
	require.Equal(t, time.Hour, off, "but it is told")

	w.nodes[0].skew = 0
	w.pass(5 * time.Second)
	w.nodes[0].skew = time.Hour
	require.Zero(t, w.off(w.nodes[0]), "two that agreed notice a leap")
	w.pass(time.Minute)
	require.Less(t, w.off(w.nodes[0]), 10*time.Second)
	w.nodes[1].skew = time.Hour
	w.pass(time.Minute)
	require.Less(t, w.off(w.nodes[0]), 20*time.Second, "of both, too")
	w.board.Follow()
	w.pass(followFor)
	require.Equal(t, time.Hour, w.off(w.nodes[0]))
}

// The time that was held goes on without metas, and with fewer clocks than it takes.
func TestLastTimeHolds(t *testing.T) {
	w := newWorld(t, 3)
	w.pass(5 * time.Second)
	w.nodes[0].skew = -time.Hour
	w.now = w.now.Add(time.Hour)
	require.InDelta(t, 0, w.off(w.nodes[0]), float64(Tolerance), "no meta server")
	w.nodes = w.nodes[:2]
	w.pass(time.Hour)
	require.InDelta(t, 0, w.off(w.nodes[0]), float64(Tolerance), "two clocks")
}

func TestAllClocksLeap(t *testing.T) {
	w := newWorld(t, 4)
	w.pass(5 * time.Second)
	for _, n := range w.nodes {
		n.skew = 10 * 365 * 24 * time.Hour
	}
	w.pass(10 * time.Minute)
	w.nodes[0].restart(w) // it remembers nothing, the others do
	w.pass(10 * time.Second)
	for _, n := range w.nodes {
		require.Less(t, w.off(n), 10*time.Minute/pace+5*time.Second, "what had ten minutes to live had nine")
	}
	for _, n := range w.nodes {
		n.skew = 0
	}
	w.pass(15 * time.Minute)
	require.Zero(t, w.off(w.nodes[0]), "and it drifts back")

	for _, n := range w.nodes {
		n.skew = 8 * time.Hour
	}
	w.pass(2 * time.Second)
	w.board.Follow()
	w.pass(followFor + 2*time.Second)
	require.Equal(t, 8*time.Hour, w.off(w.nodes[0]), "an operator may say that the new time is right")
}

// A slow way or a process that was held up is no wrong clock.
func TestSlowNetwork(t *testing.T) {
	w := newWorld(t, 3)
	slow := w.nodes[0]
	slow.way = 900 * time.Millisecond
	w.pass(5 * time.Second)
	off, _ := slow.Off()
	require.Zero(t, off)

	slow.way = time.Millisecond
	w.pass(5 * time.Second)
	sent, r := w.now, slow.Reading()
	w.now = w.now.Add(4 * time.Second) // only on the way there
	slow.Learn(sent, w.board.Answer(1, r, w.now))
	off, _ = slow.Off()
	require.InDelta(t, 0, off, float64(time.Millisecond), "the earlier measurement is the better one")
}

// Another meta server that leads has another scale and no votes yet.
func TestMetasChangeLeaders(t *testing.T) {
	w := newWorld(t, 4)
	w.nodes[3].skew = time.Hour
	w.pass(5 * time.Second)
	w.now = w.now.Add(time.Minute)
	w.board = newBoard(w.running)
	for range 5 {
		w.pass(time.Second)
		for _, n := range w.nodes {
			require.InDelta(t, 0, w.off(n), float64(Tolerance))
		}
	}
}

// After a sleep the answers of a meta server are wrong until all nodes have voted on
// its scale again.
func TestLeaderWakesUp(t *testing.T) {
	w := newWorld(t, 4)
	w.pass(5 * time.Second)
	w.board.born = w.board.born.Add(time.Hour) // its running time stood still
	w.pass(10 * time.Second)
	for _, n := range w.nodes {
		require.InDelta(t, 0, w.off(n), float64(leap))
	}
}

func TestNodeWakesUp(t *testing.T) {
	w := newWorld(t, 3)
	var slept time.Duration
	n := w.nodes[0]
	n.Clock = New(Options{now: w.running, Skew: func() time.Duration { return n.skew }, uptime: func() time.Duration {
		return w.now.Sub(w.board.born) + slept + time.Hour
	}})
	w.pass(5 * time.Second)
	// The wall clock of the machine went on, and so did its uptime.
	slept, n.skew = 8*time.Hour, 8*time.Hour
	n.Reading()
	require.Equal(t, 8*time.Hour, w.off(n))
}

func TestZeroClock(t *testing.T) {
	var c Clock
	now := time.Now()
	require.EqualValues(t, now.UnixMilli(), c.UnixMS(now))
	_, known := c.Off()
	require.False(t, known)
	require.Zero(t, (&Clock{o: Options{Skew: func() time.Duration { return -100 * 365 * 24 * time.Hour }}}).UnixMS(now), "before 1970")
	New(Options{}).Learn(now, nil)
	New(Options{}).Learn(now, &arion.ClockAnswer{})
}

// A clock that hovers around the tolerance must not fill the log.
func TestWrongClockIsLoggedOnce(t *testing.T) {
	var out bytes.Buffer
	w := newWorld(t, 3)
	w.nodes[0].o.Log = logrus.NewEntry(obs.NewLogger("info", "text", &out))
	for _, skew := range []time.Duration{0, 600, 400, 600, 400, 0} {
		w.nodes[0].skew = skew * time.Millisecond
		w.pass(5 * time.Second)
	}
	require.Regexp(t, "^.*is being ignored.*\n.*back in sync.*\n$", out.String())
}

func TestNodeAsksOftenOnlyAtItsStart(t *testing.T) {
	for nodes, wait := range map[int]time.Duration{1: hurryFor, 3: 3 * time.Second} {
		w := newWorld(t, nodes)
		require.Less(t, w.nodes[0].Pause(), Interval)
		w.pass(wait)
		require.Equal(t, Interval, w.nodes[0].Pause(), "%d nodes", nodes)
	}
}

// tell gives a node an instant answer: so many clocks say that the time is ahead of the true one.
func (w *world) tell(n *node, clocks int32, ahead time.Duration) {
	n.Learn(w.now, &arion.ClockAnswer{Scale: 1, AtUs: w.now.UnixMicro(), Clocks: clocks, TimeUs: ahead.Microseconds()})
}

func TestWallClockIsUsedUpToTheTolerance(t *testing.T) {
	w := newWorld(t, 0)
	n := w.add()
	w.tell(n, Enough, 0)
	for _, limit := range []time.Duration{500 * time.Millisecond, -500 * time.Millisecond} {
		n.skew = limit
		require.Equal(t, limit, w.off(n))
		n.skew += limit / 1000
		require.Zero(t, w.off(n))
	}
}

func TestWhenALeapIsBelieved(t *testing.T) {
	for name, tc := range map[string]struct{ told, want []time.Duration }{ // in seconds, one answer per second
		"small steps at once":         {[]time.Duration{1, 2, 1}, []time.Duration{1, 2, 1}},
		"a leap after three seconds":  {[]time.Duration{9, 9, 9, 9}, []time.Duration{0, 0, 0, 9}},
		"backwards too":               {[]time.Duration{-2, -2, -2, -2}, []time.Duration{0, 0, 0, -2}},
		"the old time starts it over": {[]time.Duration{9, 9, 0, 9, 9, 9, 9}, []time.Duration{0, 0, 0, 0, 0, 0, 9}},
		"so does another leap":        {[]time.Duration{9, 9, 5, 5, 5, 5}, []time.Duration{0, 0, 0, 0, 0, 5}},
	} {
		w := newWorld(t, 0)
		n := w.add()
		w.tell(n, Enough, 0)
		for i, ahead := range tc.told {
			w.now = w.now.Add(time.Second)
			w.tell(n, Enough, ahead*time.Second)
			require.Equal(t, tc.want[i]*time.Second, w.off(n), "%s, answer %d", name, i)
		}
	}
}

func TestThreeClocksOverruleTwoAtOnce(t *testing.T) {
	w := newWorld(t, 0)
	n := w.add()
	w.tell(n, 1, 0)
	require.False(t, n.Known(), "that may be its own")
	w.tell(n, 2, 0)
	require.True(t, n.Known())
	w.tell(n, 3, time.Hour)
	require.Equal(t, time.Hour, w.off(n))
}

func TestTimeSpentInTheMetaServerIsNoDistance(t *testing.T) {
	w := newWorld(t, 3)
	w.pass(5 * time.Second)
	n, sent := w.add(), w.now
	w.now = w.now.Add(4 * time.Second)
	n.Learn(sent, w.board.Answer(4, nil, sent))
	require.True(t, n.Known())
	require.Zero(t, w.off(n))
}

// Two of five clocks jump about while nodes restart and the meta leader changes.
func TestMinorityOfWildClocksMovesNobody(t *testing.T) {
	for seed := range uint64(10) {
		rnd, w := rand.New(rand.NewPCG(seed, 0)), newWorld(t, 5)
		w.pass(5 * time.Second)
		for step := range 100 {
			switch n := w.nodes[rnd.IntN(5)]; rnd.IntN(5) {
			case 0:
				n.restart(w)
			case 1:
				w.board = newBoard(w.running)
			case 2:
				n.way = time.Duration(rnd.IntN(50)) * time.Millisecond
			default:
				w.nodes[rnd.IntN(2)].skew = time.Duration(rnd.IntN(2001)-1000) * time.Hour
			}
			w.pass(3 * time.Second)
			for i, n := range w.nodes {
				require.LessOrEqual(t, w.off(n).Abs(), Tolerance, "seed %d, step %d, node %d", seed, step, i)
			}
		}
	}
}
