package duration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestParse(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"500ms": time.Second / 2, "7d": 7 * day, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "1w2d": 9 * day, "0.1d": 144 * time.Minute, "0d5m": 5 * time.Minute,
	} {
		got, err := Parse(text)
		assert.NoError(t, err, text)
		assert.Equal(t, want, got, text)
	}
	for _, text := range []string{"", "d", "5", "1dd", "1d5", "1..5d", "1 d", "200000d", "99999999999999999999w"} {
		_, err := Parse(text)
		assert.Error(t, err, text)
	}
}
