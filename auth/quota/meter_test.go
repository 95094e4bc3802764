package quota

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
)

func TestFurtherRequestsAreBoundedApartFromReads(t *testing.T) {
	m, now := NewMeter(acl.Quota{Reads: 2}, new(atomic.Uint64)), time.Now()
	admitted := func(further bool) (n int) {
		for range 1000 {
			if _, ok := m.Admit(Demand{Further: further, Requests: 1}, now); ok {
				n++
			}
		}
		return n
	}
	require.Equal(t, 2*furtherPerRead, admitted(true))
	require.Equal(t, 2, admitted(false))
}
