package skip

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

// recorder notes how a test would have ended.
type recorder struct {
	testing.TB
	outcome string
}

func (r *recorder) Skip(args ...any) { r.end("skipped: " + fmt.Sprint(args...)) }
func (r *recorder) Skipf(format string, args ...any) {
	r.end("skipped: " + fmt.Sprintf(format, args...))
}
func (r *recorder) Fatalf(format string, args ...any) {
	r.end("failed: " + fmt.Sprintf(format, args...))
}

func (r *recorder) end(outcome string) {
	r.outcome = outcome
	runtime.Goexit()
}

func outcomeOf(t *testing.T, test func(testing.TB)) string {
	r, done := &recorder{TB: t, outcome: "ran"}, make(chan struct{})
	go func() {
		defer close(done)
		test(r)
	}()
	<-done
	return r.outcome
}

func TestIfShortFollowsTheFlag(t *testing.T) {
	want := map[bool]string{true: "skipped: runs only without -short", false: "ran"}
	require.Equal(t, want[testing.Short()], outcomeOf(t, IfShort))
}

func TestMissingPrerequisiteFailsOnlyInCI(t *testing.T) {
	needsTmux := func(t testing.TB) { Missing(t, "tmux") }
	t.Setenv("CI", "")
	require.Equal(t, "skipped: this test needs tmux", outcomeOf(t, needsTmux))
	t.Setenv("CI", "true")
	require.Equal(t, "failed: this test needs tmux, and CI must not skip it", outcomeOf(t, needsTmux))
}
