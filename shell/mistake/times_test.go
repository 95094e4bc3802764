package mistake

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRoughTimes(t *testing.T) {
	for _, bound := range []string{
		"2", "2031", "2031-", "2031-0", "2031-03", "2031-03~", "2031-03-02T10", "2031-03-02/17", "2031-03-02 24:00",
		"2031-12-31T23:59:60Z", "~", "z", "zzz", "0", "99999999", "never", "-infinity",
	} {
		assert.True(t, isRoughTime(bound), bound)
	}
	for _, bound := range []string{
		"now", "30d", "$SINCE", "1900000000", "3/2/2024", "2024/03/02", "2024-3-2", "2024-1-5", "2024-13", "2026-02-31",
		"2026-12-31T25:00:00Z", "2026-12-31T24:00:30Z", "May 2020",
	} {
		assert.False(t, isRoughTime(bound), bound)
	}
}

func TestLocalDates(t *testing.T) {
	for _, text := range []string{"10.07.2023", "3/25/2031", "25-03-2031", "01/15/2019 10:00", "1/15/2019, 10:00 AM"} {
		assert.True(t, isLocalDate(text), text)
	}
	for _, text := range []string{"10.11.12", "2031-03-25", "2031/03/25", "10.0.19041", "14.13.2020", "10.1.2.3", ""} {
		assert.False(t, isLocalDate(text), text)
	}
}
