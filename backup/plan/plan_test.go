package plan

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const day = 24 * time.Hour

var (
	night   = time.Date(2026, 12, 17, 3, 0, 0, 0, time.UTC)
	nightly = Plan{Name: "nightly", To: "file:x", Every: 86400, First: night.Unix()}
)

func TestNames(t *testing.T) {
	id := nightly.ID(night.In(time.FixedZone("east", 8*3600)))
	require.Equal(t, "20261217-030000-nightly", id)
	began, err := Began(id)
	require.NoError(t, err)
	require.Equal(t, night, began)
	_, err = Began("2026")
	require.Error(t, err)
	require.True(t, ValidName("table_3-a"))
	for _, name := range []string{"", "../x", "a b", "a\n", strings.Repeat("a", 65)} {
		require.False(t, ValidName(name), "%q", name)
	}
}

func TestScheduleKeepsItsTimeOfDay(t *testing.T) {
	for begins, next := range map[time.Duration]time.Duration{0: day, time.Hour: day, day - time.Second: day, day: 2 * day, 5*day + time.Hour: 6 * day} {
		require.Equal(t, night.Add(next).Unix(), nightly.Begin(night.Add(begins)).Next, "begins after %v", begins)
	}
	require.Zero(t, Plan{Next: 5}.Begin(night).Next)
}

func TestFailureIsRetriedSoon(t *testing.T) {
	failure, minutely := Result{UnixSec: night.Unix() + 5, Error: "full"}, nightly
	minutely.Every = 60
	failed := nightly.Begin(night).End(failure)
	require.True(t, failed.Failed())
	require.Empty(t, failed.Run)
	require.Equal(t, failure.UnixSec+retryAfter, failed.Next)
	require.Equal(t, night.Unix()+60, minutely.Begin(night).End(failure).Next, "never later than it is due")
	require.Zero(t, Plan{}.Begin(night).End(failure).Next, "a single backup is not repeated")
	require.Equal(t, night.Add(day).Unix(), nightly.Begin(night).End(Result{UnixSec: failure.UnixSec}).Next)
}

func TestOverdue(t *testing.T) {
	late, paused, made := night.Add(37*time.Hour), nightly, nightly
	paused.Paused, made.Last.Whole = true, night.Add(day).Unix()
	require.False(t, nightly.Overdue(night.Add(35*time.Hour)))
	require.True(t, nightly.Overdue(late))
	require.False(t, paused.Overdue(late))
	require.False(t, made.Overdue(late))
	require.False(t, Plan{First: night.Unix()}.Overdue(late))
}

func TestPercent(t *testing.T) {
	require.Equal(t, -1, Progress{}.Percent())
	require.Equal(t, -1, Progress{Shards: 4, Finished: 2, Done: 1000, Total: 1000}.Percent())
	require.Equal(t, 100, Progress{Shards: 4, Finished: 4, Done: 1000, Total: 1000}.Percent())
	require.Equal(t, 99, Progress{Done: 999, Total: 1000}.Percent())
}

// The catalog replaces a plan only if it has the text that the proposer has read and written again.
func FuzzText(f *testing.F) {
	f.Add(nightly.Begin(night).End(Result{Error: "<é>", Missing: []string{"a"}}).Text())
	f.Add(`{"Tables":[]}`)
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := Parse(text); err == nil {
			again, err := Parse(p.Text())
			require.NoError(t, err)
			require.Equal(t, p.Text(), again.Text())
		}
	})
}
