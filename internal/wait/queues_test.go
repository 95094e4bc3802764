package wait

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestQueuesKeepTheirOrderAndHoldUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queues[string]
		ended := make(chan int, 4)
		for i, key := range []string{"a", "a", "b", "c"} {
			turn, leave := q.Join(key)
			go func() {
				defer leave()
				<-turn
				time.Sleep(time.Duration(10-i) * time.Second)
				ended <- i
			}()
		}
		require.Equal(t, []int{3, 2, 0, 1}, []int{<-ended, <-ended, <-ended, <-ended})
		synctest.Wait()
		for key := range q.last.Range {
			t.Errorf("the key %v is kept", key)
		}
	})
}

func TestLeavingEarlyLetsNobodyOvertake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queues[int]
		_, first := q.Join(1)
		_, second := q.Join(1)
		turn, third := q.Join(1)
		defer third()
		second()
		second()
		synctest.Wait()
		require.False(t, IsClosed(turn))
		first()
		synctest.Wait()
		require.True(t, IsClosed(turn))
	})
}
