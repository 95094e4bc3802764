package throttle

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

// Writes that one connection has sent in a row must not overtake each other here.
func TestDelayedRequestsKeepTheirOrder(t *testing.T) {
	for name, release := range map[string]func(*Registry){
		"in time":       func(*Registry) { time.Sleep(MaxHold) },
		"by a new rule": func(k *Registry) { k.Table(1).Update(setting.Throttling{}) },
		"at the close":  (*Registry).Close,
	} {
		synctest.Test(t, func(t *testing.T) {
			k := NewRegistry()
			defer k.Close()
			k.Table(1).Update(setting.Throttling{WriteBytes: rule(t, "1000*delay*100")})
			passed := make(chan int, 3*maxReady)
			for i := range cap(passed) {
				p := k.Table(1).Write(i % 3)
				p.Hold(func() { passed <- i }, func() { t.Error("refused") })
			}
			require.Greater(t, k.Waiting(), maxReady)
			release(k)
			synctest.Wait()
			require.Len(t, passed, cap(passed), name)
			for i := range cap(passed) {
				require.Equal(t, i, <-passed, name)
			}
		})
	}
}

func TestUnchangedRuleKeepsItsDebt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := NewRegistry()
		defer k.Close()
		table, rules := k.Table(1), setting.Throttling{ReadBytes: rule(t, "1000*reject*0")}
		table.Update(rules)
		new(table.Read(false)).Size(10_000)
		rules.Write = rule(t, "5*delay*1")
		table.Update(rules)
		time.Sleep(9 * time.Second)
		require.False(t, new(table.Read(false)).Free())
		require.True(t, new(k.Table(2).Read(false)).Free())
		time.Sleep(time.Second)
		require.True(t, new(table.Read(false)).Free())
	})
}

func TestFullTableLeavesPlacesToOthers(t *testing.T) {
	q := new(queue) // without its goroutine
	fill := func(table *Table) (n int) {
		for n <= maxHeld && q.put(table, nil, time.Now(), nil) {
			n++
		}
		return n
	}
	var tables [maxHeld / maxHeldPerTable]Table
	for i := range tables {
		require.Equal(t, maxHeldPerTable, fill(&tables[i]))
	}
	require.Zero(t, fill(new(Table)), "the node is full")
	q.due()
	require.Equal(t, maxReady, fill(&tables[0]), "places are given back")
}
