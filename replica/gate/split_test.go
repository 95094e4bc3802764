package gate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// half is a replica with the slots below 100.
type half struct{ leads, takes, hands bool }

func (h half) Leading() bool         { return h.leads }
func (h half) Slots() key.Slots      { return key.Slots{To: 100} }
func (h half) TakesOver() bool       { return h.takes }
func (h half) HandsOver(uint16) bool { return h.hands }

func TestProspectOfParkedRequests(t *testing.T) {
	for name, c := range map[string]struct {
		half
		slot         uint16
		serves, soon bool
	}{
		"parent":                        {half{leads: true, hands: true}, 100, false, true},
		"parent whose child never came": {half{leads: true}, 100, false, false},
		"child before its election":     {half{takes: true}, 1, false, true},
		"child led elsewhere":           {half{}, 1, false, false},
		"child that is new no more":     {half{leads: true}, 1, true, false},
		"child that has split again":    {half{true, true, true}, 100, false, true},
	} {
		serves, soon := prospect(c.half, c.slot)
		require.Equal(t, [2]bool{c.serves, c.soon}, [2]bool{serves, soon}, name)
	}
}

func TestNothingIsParkedBeyondTheLimitOrAfterClose(t *testing.T) {
	q := &parked{passes: make([]*Pass, maxParked-1)}
	q.running = true // so that nobody looks at them
	require.True(t, q.add(new(Pass), nil))
	require.False(t, q.add(new(Pass), nil))
	all, _ := q.takeAll(nil)
	require.Len(t, all, maxParked)
	q.close()
	require.False(t, q.add(new(Pass), nil))
}
