//go:build linux

// Package zones measures a cluster of processes in three zones: what calls cost, and how it bears faults of the network.
package zones

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/test/bench/rig"
)

// A part is measured on a cluster of its own.
type part struct {
	name    string
	trip    time.Duration
	measure func(*site, context.Context) error
}

func (p part) String() string { return p.name }

const (
	near    = 2 * time.Millisecond
	distant = 60 * time.Millisecond
	far     = 140 * time.Millisecond
)

var parts = []part{
	{"cut-link", distant, (*site).cutLink},
	{"lost-zones", near, (*site).lostZones},
	{"spread", near, (*site).spread},
	{"slow-server", near, (*site).slowServer},
	{"calls", distant, (*site).calls},
	{"pipelines", distant, (*site).pipelines},
	{"counters", distant, (*site).counters},
	{"lease", far, (*site).lease},
	{"window", far, (*site).window},
	{"scripts", distant, (*site).scripts},
}

// Case prints a row for each figure as soon as it is known.
func Case(l *rig.Lab) func(context.Context) error {
	var chosen []part
	rig.List(l, &chosen, "only", "*", fmt.Sprint("parts to run, of ", parts), rig.Among(parts...))
	length := l.Duration("duration", 5*time.Second, "length of each load")
	trip := l.Duration("trip", 0, "round trip between zones; 0 = as suits each part")
	return func(ctx context.Context) (failures error) {
		fmt.Println("| what | round trip | measured | wanted |\n|---|--:|--:|--:|")
		for _, p := range chosen {
			s := newSite(l, p.name, cmp.Or(*trip, p.trip), *length)
			err := s.start(ctx)
			if err == nil {
				err = p.measure(s, ctx)
			}
			s.close()
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil {
				failures = errors.Join(failures, fmt.Errorf("%s: %w", p, err))
			}
		}
		return failures
	}
}

func (s *site) row(what, wanted, format string, args ...any) {
	fmt.Printf("| %s | %v | %s | %s |\n", what, s.trip, fmt.Sprintf(format, args...), wanted)
}
