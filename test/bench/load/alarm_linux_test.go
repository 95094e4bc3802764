package load

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCallsAreDueByThePlanAndNeverEarly(t *testing.T) {
	var due, late []time.Duration
	_, err := Plan{Callers: 1, Calls: 3, Rate: 500}.Run(t.Context(), func(c *Caller) error {
		return c.RepeatOnTime(func(int) error {
			due = append(due, c.Due.Sub(c.began))
			late = append(late, time.Since(c.Due))
			return nil
		})
	})
	require.NoError(t, err)
	require.Equal(t, []time.Duration{0, 2 * time.Millisecond, 4 * time.Millisecond}, due)
	for _, d := range late {
		require.GreaterOrEqual(t, d, time.Duration(0))
	}
}
