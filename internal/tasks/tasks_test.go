package tasks

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

var errFull = errors.New("full")

func TestWhenATaskIsOverdue(t *testing.T) {
	const never = 0
	for name, tc := range map[string]struct {
		kind        Kind
		everyMinute func(*Task)
		overdueAt   int
	}{
		"has no work":       {Kind{}, func(*Task) {}, never},
		"hangs":             {Kind{interval: 5 * time.Minute}, func(*Task) {}, 5},
		"succeeds":          {Kind{interval: 5 * time.Minute}, func(t *Task) { t.Report(nil) }, never},
		"keeps failing":     {Kind{grace: 3 * time.Minute}, func(t *Task) { t.Report(errFull) }, 3},
		"recovers":          {Kind{}, func(t *Task) { t.Report(errFull); t.Report(nil) }, never},
		"is withdrawn":      {Kind{}, func(t *Task) { t.Report(errFull); t.Idle() }, never},
		"is cancelled":      {Kind{}, func(t *Task) { t.Report(context.Canceled) }, never},
		"never gets a turn": {Kind{}, func(t *Task) { t.Expect(4 * time.Minute) }, 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			var b Board
			for minute := 1; minute < 10; minute++ {
				tc.everyMinute(b.Task(&tc.kind, ""))
				time.Sleep(time.Minute)
				want := tc.overdueAt != never && minute >= tc.overdueAt
				require.Equal(t, want, len(b.Overdue()) == 1, "a task that %s, in minute %d", name, minute)
			}
		})
	}
}

func TestTaskLeavesWithItsSubject(t *testing.T) {
	var b Board
	set := NewSet(&b)
	task := set.Task(Retention, "plan p")
	task.Report(errFull)
	set.Prune()
	require.Equal(t, "full", b.Overdue()[0].LastError)
	set.Prune()
	task.Report(errFull)
	require.Empty(t, b.Status())
}
