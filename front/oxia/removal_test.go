package oxia

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
)

// An update ends behind the request that reaches kv.MaxRemoved. The later ones follow in another
// update, unless the stream has failed by then.
func TestRequestsBehindALargeRemoval(t *testing.T) {
	t.Parallel()
	for status, rest := range map[kv.Status]int{kv.OK: 2, kv.Invalid: 1} {
		leader := &scripted{outcomes: [][]kv.StepOutcome{{{Status: status}, {}, {Key: ordered("")}}, make([]kv.StepOutcome, rest)}}
		n := leader.follower(t)

		removal := deletesRange("r", "s")
		removal.Puts = nextOf("q").Puts
		got, err := n.answerTogether("root", removal, puts("behind"))
		if status == kv.OK {
			require.NoError(t, err)
			require.Len(t, got, 2)
		} else {
			require.ErrorContains(t, err, `sequence "q"`)
		}
		leader.mu.Lock()
		sent := leader.got[1].Steps
		leader.mu.Unlock()
		require.Len(t, sent, rest, "the boundary, and the put unless the sequence has failed")
	}
}

// The end of each session is a request of its own, with its own notification and its own
// kv.MaxRemoved. With a shared limit, a small session could lose only some of its records because
// others have expired at the same time.
func TestSessionsThatExpireTogetherEndSeparately(t *testing.T) {
	n, c := alone(t)
	first, second := c.session(), c.session()
	c.own(first, "a")
	c.own(second, "b")
	c.own(second, "c")
	notifications := c.subscribe(nil)

	n.service.sessions.expire(n.Inventory.Led(setting.ModelOrdered)[0], []int64{first, second})
	require.Equal(t, []string{"a"}, keysOf(receive(t, notifications)))
	require.Equal(t, []string{"b", "c"}, keysOf(receive(t, notifications)))
}

func TestRequestContinuesWithTheStepThatDidNotFit(t *testing.T) {
	t.Parallel()
	leader := &scripted{outcomes: [][]kv.StepOutcome{{{}, {Status: kv.Incomplete}}, {{Status: kv.Unmet}, {}}}}
	got, err := leader.follower(t).answerTogether("root", puts("a", "b", "c"))
	require.NoError(t, err)
	require.Len(t, got[0].Puts, 3)
	require.Equal(t, statuses[kv.Unmet], got[0].Puts[1].Status)
	leader.mu.Lock()
	defer leader.mu.Unlock()
	require.Len(t, leader.got[1].Steps, 2)
	require.Equal(t, ordered("b"), leader.got[1].Steps[0].Key)
}
