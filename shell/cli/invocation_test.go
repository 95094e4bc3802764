package cli

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMomentsAndAges(t *testing.T) {
	read := func(text string) (time.Time, error) {
		c := &Run{Flags: pflag.NewFlagSet("", pflag.ContinueOnError)}
		c.Flags.String("before", text, "")
		return c.Moment("before")
	}
	synctest.Test(t, func(t *testing.T) {
		for text, want := range map[string]time.Time{
			"1970-01-01T00:00:00Z":      time.Unix(0, 0),
			"1970-01-01T03:00:00+02:00": time.Unix(3600, 0),
			"90s":                       time.Now().Add(-90 * time.Second),
			"2w":                        time.Now().Add(-14 * 24 * time.Hour),
		} {
			got, err := read(text)
			require.NoError(t, err)
			assert.WithinDuration(t, want, got, 0, text)
		}
	})
	// Read as "now" or as "no bound", any of these would have a deletion by age take every record.
	for _, text := range []string{"", "0", "0s", "0d", "2024", "-1h", "2024-01-01", "2024-01-01T00:00:00", "0001-01-01T00:00:00Z"} {
		_, err := read(text)
		assert.ErrorContains(t, err, "--before", text)
	}
}
