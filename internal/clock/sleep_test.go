package clock

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyASuspendedMachineHasSlept(t *testing.T) {
	now, up, stall := time.Unix(0, 0), time.Hour, time.Duration(0)
	s := sleep{uptime: func() time.Duration {
		now, up = now.Add(stall), up+stall
		return up
	}}
	for _, step := range []struct {
		name                    string
		ran, slept, stall, want time.Duration
	}{
		{name: "the first look"},
		{name: "awake", ran: time.Hour},
		{name: "too little to tell", slept: leap},
		{name: "suspended", ran: time.Second, slept: time.Hour, want: time.Hour},
		{name: "counted once"},
		{name: "stopped between the two readings", slept: time.Hour, stall: time.Minute},
		{name: "made up for at the next look", want: time.Hour},
	} {
		now, up, stall = now.Add(step.ran), up+step.ran+step.slept, step.stall
		require.Equal(t, step.want, s.slept(func() time.Time { return now }), step.name)
	}
}
