// Package keys measures hash keys that are large or old, on three replicas and beside Kvrocks where that has the
// operation. It runs a queue, a trimmed feed and a time series with TTLs, and then single calls on a key of a
// million records.
package keys

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/test/bench/rig"
)

// options are the flags.
type options struct {
	*rig.Lab
	kvrocks       string
	rate, records int
	length        time.Duration
	cases         []string
}

// largeCase is the name of the single calls among the cases.
const largeCase = "large"

// Case declares the benchmark.
func Case(l *rig.Lab) func(context.Context) error {
	o := &options{Lab: l}
	l.StringVar(&o.kvrocks, "kvrocks", "", "the program of Kvrocks; empty = measure Arion alone")
	l.IntVar(&o.rate, "rate", 2000, "items a second that pass through each key")
	l.IntVar(&o.records, "records", 1_000_000, "records of the large key")
	l.DurationVar(&o.length, "length", 10*time.Minute, "length of each of the queue, the feed and the series")
	rig.List(l, &o.cases, "cases", "queue,feed,series,"+largeCase, "what to measure", rig.Among("queue", "feed", "series", largeCase))
	return o.run
}

func (o *options) run(ctx context.Context) (err error) {
	if o.rate < batch || o.records < fillBatch || o.length < time.Second {
		return fmt.Errorf("-rate must be at least %d, -records %d and -length 1s", batch, fillBatch)
	}
	// The courses are light and long, so they run at the same time, each on servers of its own.
	courses, errs := make([][]*course, len(o.cases)), make([]error, len(o.cases))
	var running sync.WaitGroup
	for i, name := range o.cases {
		if name != largeCase {
			running.Go(func() { courses[i], errs[i] = measureCourse(ctx, o, name) })
		}
	}
	running.Wait()
	for i, name := range o.cases {
		if name == largeCase {
			errs[i] = measureLarge(ctx, o)
		} else if errs[i] == nil {
			reportCourses(o, name, courses[i])
		}
		if errs[i] != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", name, errs[i]))
		}
	}
	return err
}
