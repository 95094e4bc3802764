//go:build linux

package main

import (
	"bufio"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/bench/rig"
)

// outcomeOf has so many calls of a millisecond in each second.
func outcomeOf(name string, calls ...int) *outcome {
	o := &outcome{name: name, began: time.Now(), cpu: time.Millisecond}
	for second, n := range calls {
		now := o.began.Add(time.Duration(second) * time.Second)
		for range n {
			o.add(now, []time.Time{now.Add(-time.Millisecond)})
		}
	}
	o.end(o.began.Add(time.Duration(len(calls)) * time.Second))
	return o
}

func TestWorstRateIsThatOfTheWorstWindow(t *testing.T) {
	o := outcomeOf("", 10, 10, 0, 4, 10, 8)
	require.Equal(t, []float64{7, 0, 2, 7}, []float64{o.rate(), o.worstRate(1), o.worstRate(2), o.worstRate(10)})
}

func TestTurnsAddUp(t *testing.T) {
	joined := joinTurns([][]*outcome{{outcomeOf("gets", 10), outcomeOf("sets", 1)}, {outcomeOf("gets", 30), outcomeOf("sets", 5)}})
	require.Equal(t, []float64{20, 10, 3}, []float64{joined[0].rate(), joined[0].worstRate(1), joined[1].rate()})
	require.Equal(t, "sets", joined[1].name)
	require.Equal(t, 2*time.Millisecond, joined[0].cpu)
}

func TestALoadWritesEachRecordOnce(t *testing.T) {
	seen := map[string]bool{}
	for number := range 3 {
		c := &caller{load: load{set: true, once: true, connections: 3}, benchCase: benchCase{records: 100, valueBytes: 5}, number: number}
		for _, more := c.next(time.Time{}); more; _, more = c.next(time.Time{}) {
			key := strings.Split(string(c.appendCall(nil)), "\r\n")[4]
			require.Len(t, key, keyBytes)
			require.False(t, seen[key], key)
			seen[key] = true
		}
	}
	require.Len(t, seen, 100)
}

func TestErrorsAndMissingRecordsAreNoSuccess(t *testing.T) {
	in := bufio.NewReader(strings.NewReader("+OK\r\n-BUSY\r\n$2\r\nab\r\n$-1\r\n:1\r\n"))
	for _, want := range []string{"", "-BUSY", "", "no such record"} {
		failure, err := readReply(in)
		require.NoError(t, err)
		require.Equal(t, want, failure)
	}
	_, err := readReply(in)
	require.ErrorContains(t, err, "unexpected reply")
}

func TestReportComparesWithTheFirstProgram(t *testing.T) {
	trialOf := func(name string, calls int) *trial {
		return &trial{
			program: program{name: name}, watch: new(rig.Watch), outcomes: []*outcome{outcomeOf(fullSpeed, calls, calls)},
			course: []rig.Sample{{At: 1, MostUsed: 150}},
		}
	}
	all := results{{benchCase{name: "large", records: 1, valueBytes: 100 - keyBytes}, []*trial{trialOf(peer, 4), trialOf("Arion", 5), {}}}}
	require.NoError(t, all.write(t.TempDir()))
	for _, want := range []string{"100.0 µs, ×1.25 |", "| most disk | ×1.50 | ×1.50 |  |", "(large-rate.svg)"} {
		require.Contains(t, all.report(), want)
	}
}
