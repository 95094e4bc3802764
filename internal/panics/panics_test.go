package panics

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func faultyTask() { panic("bug") }

func TestPanicOfATaskIsReportedOnceWithItsOwnStack(t *testing.T) {
	var reports []*Panic
	ReportTo(func(_ string, p *Panic) { reports = append(reports, p) })
	finished := false
	request := AsError("test", func() error {
		var tasks WaitGroup
		tasks.Go(faultyTask)
		tasks.Go(func() { finished = true })
		tasks.Wait()
		return nil
	})
	require.ErrorIs(t, request(), ErrInternal)
	require.True(t, finished)
	require.Len(t, reports, 1)
	require.Equal(t, "bug", reports[0].Value)
	require.Contains(t, string(reports[0].Stack), "faultyTask")
}

func TestErrorsPassUnchanged(t *testing.T) {
	require.ErrorIs(t, AsError("test", func() error { return io.EOF })(), io.EOF)
}

func TestContainAllocatesNothing(t *testing.T) {
	failed := false
	require.Zero(t, testing.AllocsPerRun(10, func() { defer Contain("test", func() { failed = true }) }))
	require.False(t, failed)
}
