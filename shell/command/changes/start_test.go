package changes

import (
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
)

func TestStartNeedsAZoneUnlessItIsADate(t *testing.T) {
	read := func(text string) (client.GroupStart, error) {
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.String("start", text, "")
		return startFlag(&cli.Run{Flags: flags}, "start")
	}
	day := time.Date(2027, 1, 6, 0, 0, 0, 0, time.UTC)
	for text, after := range map[string]time.Duration{
		"2027-01-06": 0, "2027-01-06 06:00:00Z": 6 * time.Hour, "2027-01-06T06:00:00+01:00": 5 * time.Hour,
		"2027-01-06 06:00-02": 8 * time.Hour,
	} {
		start, err := read(text)
		require.NoError(t, err)
		require.Equal(t, client.StartAt(day.Add(after)), start, text)
	}
	for _, text := range []string{"2027-01-10 15:54:41", "2027-01-10T15:54", "2027-01-10T15:54:41.5"} {
		_, err := read(text)
		require.ErrorContains(t, err, "has no time zone", text)
	}
	for _, text := range []string{"2027-13-06", "2027", "0001-01-01"} {
		_, err := read(text)
		require.Error(t, err, text)
	}
}
