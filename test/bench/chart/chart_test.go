package chart

import (
	"encoding/xml"
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const kb, gb = 1 << 10, 1 << 30

func TestFit(t *testing.T) {
	for name, tc := range map[string]struct {
		axis   Axis
		values []float64
		ticks  []float64
	}{
		"from zero":    {Axis{}, []float64{3, 250}, []float64{0, 50, 100, 150, 200, 250}},
		"all zero":     {Axis{}, []float64{0}, []float64{0, 1}},
		"bytes":        {Axis{Binary: true}, []float64{3 * kb}, []float64{0, kb, 2 * kb, 3 * kb}},
		"logarithmic":  {Axis{Log: true}, []float64{30, 2000}, []float64{10, 100, 1000, 10000}},
		"own ticks":    {Axis{Log: true, Ticks: []float64{2, 300}}, []float64{2, 300}, []float64{2, 300}},
		"one of a log": {Axis{Log: true}, []float64{100}, []float64{100}},
	} {
		t.Run(name, func(t *testing.T) {
			s := tc.axis.fit(tc.values)
			require.Equal(t, tc.ticks, s.ticks)
			for _, v := range tc.values {
				require.GreaterOrEqual(t, s.at(v), 0.0)
				require.LessOrEqual(t, s.at(v), 1.0)
			}
		})
	}
	s := Axis{Log: true, Ticks: []float64{1, 100}}.fit(nil)
	require.InDelta(t, 0.5, s.at(10), 1e-9)
}

func TestNumbers(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 1: "1", 950: "950", 1500: "1.5k", 999_900: "1M", 123_456: "123k", 10_000_000: "10M", 12.34: "12.3"} {
		require.Equal(t, want, Count(v))
	}
	for v, want := range map[float64]string{16: "16 B", 1 << 20: "1 MB", 1<<20 - 64: "1 MB", 1.5 * gb: "1.5 GB"} {
		require.Equal(t, want, Bytes(v))
	}
	require.Equal(t, "1.5 ms", Milliseconds(1500))
	require.Equal(t, "2.5 s", Milliseconds(2.5e6))
}

func example() Chart {
	return Chart{
		Title: "Gets & puts <per> second", X: Axis{Title: "shards (log)", Format: Count, Log: true}, Y: Axis{Title: "calls per second", Format: Count},
		Lines: []Line{
			{Name: "get", Points: [][2]float64{{2, 100_000}, {8, 250_000}, {300, 90_000}}},
			{Name: "put", Points: [][2]float64{{2, 40_000}, {8, 50_000}}},
			{Name: "budget", Bare: true, Points: [][2]float64{{2, 10}, {8, 10}}},
		},
	}
}

func pointTicks(c Chart) Chart {
	c.X.Ticks = Distinct(c.Lines)
	return c
}

// elements parses a picture and counts its elements; text is all text in it.
func elements(t *testing.T, svg string) (counts map[string]int, text string) {
	t.Helper()
	counts = map[string]int{}
	var all strings.Builder
	for d := xml.NewDecoder(strings.NewReader(svg)); ; {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return counts, all.String()
		}
		require.NoError(t, err)
		switch e := token.(type) {
		case xml.StartElement:
			counts[e.Name.Local]++
			for _, a := range e.Attr {
				requireInside(t, a)
			}
		case xml.CharData:
			all.Write(e)
		}
	}
}

// requireInside checks that nothing is drawn outside of the picture.
func requireInside(t *testing.T, a xml.Attr) {
	t.Helper()
	limit := map[string]float64{"x": width, "x1": width, "x2": width, "cx": width, "y": height, "y1": height, "y2": height, "cy": height}[a.Name.Local]
	if limit == 0 {
		return
	}
	v, err := strconv.ParseFloat(a.Value, 64)
	require.NoError(t, err)
	require.GreaterOrEqual(t, v, 0.0, a.Name.Local)
	require.LessOrEqual(t, v, limit, a.Name.Local)
}

func TestPicture(t *testing.T) {
	counts, text := elements(t, pointTicks(example()).SVG())
	require.Equal(t, 3, counts["polyline"])
	require.Equal(t, 3+1, counts["circle"], "a mark for each point, and one in the legend")
	for _, want := range []string{"Gets & puts <per> second", "shards (log)", "calls per second", "get", "put", "budget", "300", "250k", "prefers-color-scheme:dark"} {
		require.Contains(t, text, want)
	}
}

func TestPictureOfNothing(t *testing.T) {
	_, text := elements(t, Chart{Title: "empty", Lines: []Line{{Name: "get"}}}.SVG())
	require.Contains(t, text, "nothing was measured")
}

// A label that would stand on its neighbour is left out; its tick stays.
func TestCrowdedTicks(t *testing.T) {
	c := example()
	c.X.Ticks = []float64{100, 100.1, 10_000}
	c.Lines = []Line{{Name: "get", Points: [][2]float64{{100, 1}, {10_000, 2}}}}
	c.X.Format = func(v float64) string { return "tick " + strconv.FormatFloat(v, 'f', 1, 64) }
	_, text := elements(t, c.SVG())
	require.Contains(t, text, "tick 100.0")
	require.NotContains(t, text, "tick 100.1")
	require.Contains(t, text, "tick 10000.0")
}
