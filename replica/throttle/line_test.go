package throttle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

func TestAFreeWriteWaitsBehindAHeldOneOfItsLine(t *testing.T) {
	for want, meanwhile := range map[time.Duration]func(*Table){
		750 * time.Millisecond: func(*Table) {},
		0:                      func(table *Table) { table.Update(setting.Throttling{}) },
	} {
		withTable(t, setting.Throttling{Write: rule(t, "1*delay*1")}, func(t *testing.T, table *Table) {
			var line Line
			began := time.Now()
			passes := []Pass{table.Write(1), table.Write(1), {}}
			passed := make(chan int, len(passes))
			for i, p := range passes {
				p.Join(&line, table)
				require.Equal(t, i == 0, p.Free())
				p.Hold(func() { passed <- i }, func() { t.Error("refused") })
			}
			var other Pass
			other.Join(new(Line), table)
			require.True(t, other.Free())

			meanwhile(table)
			for i := range passes {
				require.Equal(t, i, <-passed)
			}
			require.Equal(t, want, time.Since(began))
		})
	}
}
