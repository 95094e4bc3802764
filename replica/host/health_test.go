package host

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
)

// raft is told when the first trouble comes and when the last has gone.
func TestHealth(t *testing.T) {
	var disk error
	var delay time.Duration
	var told []bool
	h := &Host{log: obs.Discard(), o: Options{
		Troubles: []func() error{func() error { return disk }, SlowLog(func() time.Duration { return delay })},
		SetUnfit: func(on bool) { told = append(told, on) },
	}}
	h.serving.Store(&serving{})
	h.judge()
	require.Empty(t, told)
	disk = errors.New("full")
	h.judge()
	h.judge()
	require.Equal(t, []bool{true}, told)
	disk, delay = nil, slowLog
	h.judge()
	require.Equal(t, []bool{true}, told)
	require.ErrorContains(t, h.trouble(), "waited 3s for a log write")
	delay--
	h.judge()
	require.Equal(t, []bool{true, false}, told)
}
