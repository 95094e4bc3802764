package setting

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSourceWithExpiries(t *testing.T) {
	for text, e := range map[string]RestoredExpiries{
		"":                     {},
		"/expiry-5-0":          {MomentMS: 5},
		"/expiry-5-4294967295": {MomentMS: 5, ShiftSec: math.MaxUint32},
	} {
		want := Source{URL: "u", Backup: "b", Table: "t", UntilMS: 5, HorizonMS: 6, Level: 15, Expiries: e}
		want.Whole, want.AwaitRepeats = true, true
		require.Equal(t, "u b 5/6/repeats/level-15"+text+" t", want.String())
		got, err := source(want.String())
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for _, bad := range []string{"", "5", "5-", "0-1", "5--1", "5-4294967296", "5-1/repeats"} {
		_, err := source("u b 0/0/level-15/expiry-" + bad + " t")
		require.Error(t, err, bad)
	}
}

func FuzzSource(f *testing.F) {
	f.Add("u b 5/6/repeats/level-15/expiry-5-60 t")
	f.Add("u b skip-bad t")
	f.Fuzz(func(t *testing.T, text string) {
		if parsed, err := source(text); err == nil {
			again, err := source(parsed.String())
			require.NoError(t, err)
			require.Equal(t, parsed, again)
		}
	})
}
