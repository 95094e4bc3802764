package transfer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSpellingsOfTimes(t *testing.T) {
	for want, spellings := range map[string][]string{
		"2031-03-25T00:00:00Z": {"2031-03-25", "2031/3/25", "25.03.2031", "25/03/2031", "3/25/2031", "25 Mar 2031", "25-MAR-2031", "March 25, 2031", "20310325", "3/25/2031 12:00 AM"},
		"2031-03-25T14:30:00Z": {
			"2031-03-25 14:30", "2031-03-25T14:30:00", "2031-03-25 14:30:00.25Z", "2031-03-25 16:30:00+02", "2031-03-25T09:00:00-0530", "2031-03-25 14:30:00 +0000 UTC",
			"Tue, 25 Mar 2031 14:30:00 GMT", "3/25/2031, 2:30 pm", "3/25/2031 2:30\u202fPM", "25\u00a0Mar\u00a02031 14:30", "1932215400", "1932215400000",
		},
		"0001-01-01T00:00:00Z": {"0", "-1", "Never"},
	} {
		for _, text := range spellings {
			got, _, err := parseTime(text, time.UTC, "")
			require.NoError(t, err, text)
			require.Equal(t, want, got.UTC().Format(time.RFC3339), text)
		}
	}
	for text, want := range map[string]string{
		"01/02/2031": "--date_order", "47932": "serial number", "2031-02-30": "is not a time", "2031-03-25 25:00": "is not a time", "2031-03-25 14:30 EST": "is not a time",
		"1/2/31": "two-digit year", "31.12.35": "two-digit year", "31-Dec-35 14:30": "two-digit year", "Dec 31, 35": "two-digit year",
	} {
		_, _, err := parseTime(text, time.UTC, "")
		require.ErrorContains(t, err, want, text)
	}
	for order, want := range map[string]string{"dmy": "2031-01-31T23:00:00Z", "mdy": "2031-01-01T23:00:00Z"} {
		got, zoned, err := parseTime("01/02/2031", time.FixedZone("", 3600), order)
		require.NoError(t, err)
		require.False(t, zoned)
		require.Equal(t, want, got.UTC().Format(time.RFC3339))
	}
}

func TestSpellingsOfDurations(t *testing.T) {
	for want, spellings := range map[time.Duration][]string{
		90 * time.Minute: {"5400", "5400.0", "90m", "1h30m", "1H30M", "90 MIN", "90\u00a0min", "1.5h", "1 hour, 30 minutes", "PT1H30M", "01:30:00"},
		36 * time.Hour:   {"1d12h", "P1DT12H"}, 14 * 24 * time.Hour: {"2w", "2 Weeks", "P2W"}, time.Second: {"0.2", "200ms"}, 0: {"0", "-1", "-1.0", "never"},
	} {
		for _, text := range spellings {
			got, err := ParseTTL(text)
			require.NoError(t, err, text)
			require.Equal(t, want, got, text)
		}
	}
	for _, text := range []string{"", "P1M", "1 month", "10:30", "NaN", "1h later", "9999w", "1,000", "-5", "-3600", "-0.5", "-1h", "6M", "6 M", "1M2d"} {
		_, err := ParseTTL(text)
		require.Error(t, err, text)
	}
}
