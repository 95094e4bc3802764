package cli

import (
	"time"

	"github.com/arionkv/arion/internal/duration"
)

// Duration is duration.Parse.
func Duration(text string) (time.Duration, error) { return duration.Parse(text) }

// InUnits is duration.InUnits.
func InUnits(text string, unit time.Duration) string { return duration.InUnits(text, unit) }
