package machine

import (
	"errors"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMemoryIsTheSmallerOfLimitAndMachine(t *testing.T) {
	source := func(bytes uint64) func() (uint64, error) {
		return func() (uint64, error) {
			if bytes == 0 {
				return 0, errors.New("none")
			}
			return bytes, nil
		}
	}
	for name, tc := range map[string]struct {
		cgroup, system, want uint64
		limited              bool
	}{
		"container":                {2, 64, 2, true},
		"no limit":                 {0, 64, 64, false},
		"limit beyond the machine": {128, 64, 64, false},
		"only the limit is known":  {2, 0, 2, true},
		"nothing is known":         {0, 0, 0, false},
	} {
		bytes, limited := smaller(source(tc.cgroup), source(tc.system))
		require.Equal(t, tc.want, bytes, name)
		require.Equal(t, tc.limited, limited, name)
	}
}

func TestProcessorsDoNotFollowGOMAXPROCS(t *testing.T) {
	before := Processors()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4 * before))
	require.Equal(t, before, Processors())
	require.Positive(t, before)
}
