// Package metrics reads what servers tell at /metrics, in the text form of
// Prometheus, as far as ops needs it.
package metrics

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Sample is one value.
type Sample struct {
	Labels map[string]string
	Value  float64
}

// Set is one scrape of a server, by metric name. The zero Set stands for a missing scrape.
type Set struct {
	At      time.Time
	Samples map[string][]Sample
}

// Parse reads the text form, as it was told at a time. Lines it does not understand
// are left out.
func Parse(at time.Time, r io.Reader) (Set, error) {
	s := Set{At: at, Samples: map[string][]Sample{}}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		if name, sample, ok := parseLine(lines.Text()); ok {
			s.Samples[name] = append(s.Samples[name], sample)
		}
	}
	if err := lines.Err(); err != nil {
		return s, fmt.Errorf("metrics: %w", err)
	}
	return s, nil
}

// parseLine reads name{label="value",…} number.
func parseLine(line string) (name string, s Sample, ok bool) {
	if line == "" || line[0] == '#' {
		return "", s, false
	}
	end := strings.IndexAny(line, "{ ")
	if end <= 0 {
		return "", s, false
	}
	name, rest := line[:end], line[end:]
	s.Labels = map[string]string{}
	if rest[0] == '{' {
		if rest, ok = parseLabels(rest[1:], s.Labels); !ok {
			return "", s, false
		}
	}
	fields := strings.Fields(rest)
	if len(fields) == 0 {
		return "", s, false
	}
	value, err := strconv.ParseFloat(fields[0], 64)
	s.Value = value
	return name, s, err == nil
}

func parseLabels(text string, labels map[string]string) (rest string, ok bool) {
	for {
		text = strings.TrimLeft(text, ", ")
		if after, end := strings.CutPrefix(text, "}"); end {
			return after, true
		}
		name, after, found := strings.Cut(text, "=")
		quoted, err := strconv.QuotedPrefix(after)
		if !found || err != nil {
			return "", false
		}
		value, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
		labels[name], text = value, after[len(quoted):]
	}
}

// Sum adds up the samples of a name whose labels agree with want, given as name,
// value, name, value.
//
// A missing metric sums to 0; use Has to tell the difference.
func (s Set) Sum(name string, want ...string) float64 {
	var sum float64
	for _, x := range s.Samples[name] {
		if x.is(want) {
			sum += x.Value
		}
	}
	return sum
}

// Has tells whether the server has the metric.
func (s Set) Has(name string) bool { return len(s.Samples[name]) > 0 }

func (x Sample) is(want []string) bool {
	for i := 0; i+1 < len(want); i += 2 {
		if x.Labels[want[i]] != want[i+1] {
			return false
		}
	}
	return true
}

// Rate returns the increase of a counter per second between two scrapes of one server. It is NaN if
// either is missing, and 0 if the counter has decreased, as after a restart.
func Rate(before, after Set, name string, want ...string) float64 {
	if before.At.IsZero() || after.At.IsZero() {
		return math.NaN()
	}
	seconds := after.At.Sub(before.At).Seconds()
	if seconds <= 0 {
		return 0
	}
	return max(0, after.Sum(name, want...)-before.Sum(name, want...)) / seconds
}

// Slow counts the observations of a histogram that were slow.
type Slow struct {
	Count, Of float64
	Limit     time.Duration // those above it
}

func (s Slow) String() string {
	return fmt.Sprintf("%.0f of %.0f took longer than %s", s.Count, s.Of, s.Limit)
}

// SlowerThan counts a histogram's observations between two scrapes that exceeded limit. The limit
// is rounded down to a bucket bound, which is returned in Slow.Limit. A zero before counts from the
// start of the server.
func SlowerThan(limit time.Duration, before, after Set, name string, want ...string) Slow {
	counts := buckets(before, after, name, want...)
	var nearest float64
	for bound := range counts {
		if bound <= limit.Seconds() {
			nearest = max(nearest, bound)
		}
	}
	all := counts[math.Inf(1)]
	return Slow{Count: all - counts[nearest], Of: all, Limit: time.Duration(math.Round(nearest * float64(time.Second)))}
}

// buckets returns a histogram's observations between two scrapes by upper bound, summed over the
// series with the labels want. The counts are cumulative, so that of +Inf is the total. The result is
// nil if a count has decreased.
func buckets(before, after Set, name string, want ...string) map[float64]float64 {
	counts := map[float64]float64{}
	collect := func(s Set, sign float64) {
		for _, x := range s.Samples[name+"_bucket"] {
			bound, err := strconv.ParseFloat(x.Labels["le"], 64)
			if err == nil && x.is(want) {
				counts[bound] += sign * x.Value
			}
		}
	}
	collect(after, 1)
	collect(before, -1)
	for _, n := range counts {
		if n < 0 {
			return nil // the server was restarted in between
		}
	}
	return counts
}

// Quantile estimates a quantile of the observations of a histogram between two
// sets, as the upper bound of its bucket. NaN without observations. An empty
// before means since the start of the server.
func Quantile(q float64, before, after Set, name string, want ...string) float64 {
	counts := buckets(before, after, name, want...)
	total := counts[math.Inf(1)]
	if total <= 0 {
		return math.NaN()
	}
	for _, bound := range slices.Sorted(maps.Keys(counts)) {
		if counts[bound] >= q*total {
			return bound
		}
	}
	return math.Inf(1)
}
