package tier

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

type recorder struct {
	testing.TB
	skipped bool
}

func (r *recorder) Skip(...any) { r.skipped = true }

func TestMarksSkipOnlyInTheirTiers(t *testing.T) {
	for name, c := range map[string]struct {
		mark      func(testing.TB)
		skippedIn []string
	}{
		"Deep":      {Deep, []string{First}},
		"NoRace":    {func(t testing.TB) { NoRace(t, "slow") }, []string{Race}},
		"NeverRace": {func(t testing.TB) { NeverRace(t, "sequential") }, []string{Race, Spared}},
	} {
		var skippedIn []string
		for _, tier := range []string{"", First, Race, "drivers", Spared} {
			t.Setenv(Variable, tier)
			r := &recorder{TB: t}
			c.mark(r)
			if r.skipped {
				skippedIn = append(skippedIn, tier)
			}
		}
		assert.Equal(t, c.skippedIn, skippedIn, name)
	}
}
