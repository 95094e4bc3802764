package notify

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFireWakesThoseWhoWaitedBeforeIt(t *testing.T) {
	closed := func(c <-chan struct{}) bool {
		select {
		case <-c:
			return true
		default:
			return false
		}
	}
	var s Signal
	s.Fire()
	first, second := s.Wait(), s.Wait()
	require.False(t, closed(first))
	s.Fire()
	s.Fire()
	require.Equal(t, []bool{true, true, false}, []bool{closed(first), closed(second), closed(s.Wait())})
}
