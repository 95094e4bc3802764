package expr

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/timemodel"
)

// untidyTime returns a string that is a time, begins like one, or only resembles one.
func untidyTime(random *rand.Rand) string {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	at := time.Date(2032, 3, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(random.IntN(11)-5) * 7 * time.Hour)
	switch random.IntN(6) {
	case 0:
		return timemodel.Spell(random, at) + pick("#1", "\x00", " x", "/"+strings.Repeat("x", KeyCut))
	case 1:
		return at.In(time.FixedZone("X", 3600*(random.IntN(47)-23))).String()
	case 2:
		return at.Format("2006-01-02T15:04") + pick("+01:00[Europe/Berlin]", "-04:56:02", " GMT", ":61", "+24:00")
	case 3:
		return at.Format(pick(time.DateOnly, "2006", "2006-01", "2006-01-02/15", "20060102", "01/02/2006"))
	case 4:
		return pick("0000-01-01T00:00-23:59", "0000-01-01T23:59+23:59", "9999-12-31T23:59:59Z",
			"9999-12-31T00:00-23:59")
	}
	return pick("", "never", "NEVER", "Infinity", "-infinity", "-1", "later", "2032-13", "2032-02-30", "20321", "9")
}

func TestTimeSpansAgreeWithTheFilter(t *testing.T) {
	random, paths, decided := seed.Rand(t), pathsOf(t, "k", "a"), 0
	for range 600 {
		g, strays := timemodel.NewGenerator(random), []int{0, 1, 3, 20}[random.IntN(4)]
		test := g.Test()
		if test.Constants != nil && random.IntN(3) == 0 {
			test.Constants[0] = strings.TrimRight(untidyTime(random), "\x00")
		}
		text := "k = 1 and (" + test.Text("a") + ")"
		f, forms, rows := filterOf(t, text), new(TimeForms), make([]Row, 20)
		keys := make([][]byte, len(rows))
		for i := range rows {
			if rows[i] = rowWith(t, g.Value()); i < strays {
				rows[i] = rowWith(t, untidyTime(random))
			}
			keys[i], _ = paths.AppendKey(nil, rows[i])
			forms.Add(keys[i])
		}
		for _, known := range []*TimeForms{forms, nil} {
			n := f.Narrow(paths, nil).With(known)
			isDecided := f.DecidedBy(paths, &n)
			if test.Constants != nil && len(test.Constants[0]) < KeyCut {
				require.True(t, isDecided || n.Used < 2, text)
				decided++
			}
			for i, row := range rows {
				if want := f.Match(row); want || isDecided {
					found := within(n.Spans, keys[i]) && n.Times.Admits(keys[i])
					require.Equal(t, want, found, "%s for %s", text, row.Value)
				}
			}
		}
	}
	require.Greater(t, decided, 400)
}

func TestManyZonesAreMerged(t *testing.T) {
	paths, forms := pathsOf(t, "a"), new(TimeForms)
	var keys [][]byte
	for minutes := range 3 * maxForms {
		at := time.Date(2032, 3, 1, 0, 0, 0, 0, time.UTC).In(time.FixedZone("", 60*minutes))
		key, _ := paths.AppendKey(nil, rowWith(t, at.Format(time.RFC3339)))
		forms.Add(key)
		keys = append(keys, key)
	}
	require.Len(t, forms.ofPath(0).extents, 1)
	n := filterOf(t, `a = "2032-03-01T00:00Z"`).Narrow(paths, nil).With(forms)
	for _, key := range keys {
		require.True(t, forms.Covers(key) && within(n.Spans, key) && n.Times.Admits(key))
	}
}
