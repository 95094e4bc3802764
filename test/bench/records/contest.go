//go:build linux

// Package records compares Arion's own data model with other databases. One generator drives them all, in
// alternation, and checks every answer. The cases print tables in Markdown.
//
//	go run ./test/bench ranges
//	go run ./test/bench ranges -stores go -rows newest,count -keys 20000 -keep /var/tmp/ranges
//
// The peers get clients that do little more than frame requests, since the generator shares their processors.
package records

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"time"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/report"
	"github.com/arionkv/arion/test/bench/rig"
)

// contest holds the flags, servers and results of a case.
type contest struct {
	*rig.Lab
	keep            string
	callers, rounds int
	memoryMB        int
	duration        time.Duration
	warmUp          time.Duration

	servers []*server
	rates   *report.Table
	ratios  *report.Table
}

func newContest(l *rig.Lab) *contest {
	c := &contest{Lab: l, rates: report.NewTable("per second (µs of server CPU each)"), ratios: report.NewTable("ratio of speeds")}
	l.StringVar(&c.keep, "keep", "", "directory that keeps the loaded data for later runs; rows that write leave it less compact")
	l.DurationVar(&c.warmUp, "warm-up", 0,
		"calls before the runs of a cell, which fill caches; 0 = a quarter of a run")
	c.runFlags(3, 3*time.Second, 1024)
	return c
}

// runFlags declares the flags that all cases have, with these defaults.
func (c *contest) runFlags(rounds int, duration time.Duration, memoryMB int) {
	c.IntVar(&c.callers, "callers", 32, "callers, each of which has its own connection and waits for its answer")
	c.IntVar(&c.rounds, "rounds", rounds, "runs for each cell, of which the median counts")
	c.IntVar(&c.memoryMB, "memory", memoryMB,
		"node.memory in MB; the peers' caches get the two fifths of it that Arion's gets")
	c.DurationVar(&c.duration, "duration", duration, "length of a run")
}

func (c *contest) cacheMB() int { return c.memoryMB * 2 / 5 }

// heat is a row of the table.
type heat struct {
	title   string
	entries []entry
	once    bool // there is only one run
	writes  bool // a run leaves background work, which must not delay the next store
	memory  bool // a further row shows the peak memory of the servers under test
}

// entry is a cell that is yet to be measured.
type entry struct {
	column string
	server *server
	run    func(length time.Duration) (*load.Result, error)
}

// measure runs the entries in shuffled rounds, and adds their medians to the tables. It also divides each build by
// its base, round by round.
func (c *contest) measure(ctx context.Context, h heat) error {
	rounds := c.rounds
	if h.once {
		rounds = 1
	}
	runs := make([][]*load.Result, len(h.entries))
	rates := map[*server]series{}
	for round := range rounds {
		for _, i := range rand.Perm(len(h.entries)) {
			e := h.entries[i]
			r, err := c.runEntry(ctx, h, e, round == 0 && !h.once)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", h.title, e.column, err)
			}
			runs[i] = append(runs[i], r)
			rates[e.server] = append(rates[e.server], sample{callRate: r.PerSecond, serversTime: r.PerCall()})
		}
	}
	for _, e := range h.entries {
		if base := e.server.base; base != nil {
			ratio := rates[e.server].over(rates[base], callRate).median(callRate)
			cost := rates[e.server].over(rates[base], serversTime).median(serversTime)
			c.ratios.Set(h.title, e.column+" ÷ "+base.name, fmt.Sprintf("×%.2f (CPU ×%.3f)", ratio, cost))
		}
	}
	return c.record(h, runs)
}

// record adds the runs of each entry to the tables.
func (c *contest) record(h heat, runs [][]*load.Result) error {
	for i, e := range h.entries {
		r := report.Median(runs[i], report.Rate)
		cell := fmt.Sprintf("%s (%s)", report.Count(r.PerSecond), report.Count(r.PerCall()))
		log.Printf("%s, %s: %s", h.title, e.column, cell)
		c.rates.Set(h.title, e.column, cell)
		if !e.server.underTest || i > 0 && e.server == h.entries[i-1].server {
			continue
		}
		for j, other := range h.entries {
			if !other.server.underTest {
				c.ratios.Set(h.title, e.column+" ÷ "+other.column, fmt.Sprintf("×%.2f", r.PerSecond/report.Median(runs[j], report.Rate).PerSecond))
			}
		}
		if h.memory {
			peak, err := e.server.PeakMemory()
			if err != nil {
				return err
			}
			c.rates.Set("peak memory meanwhile", e.column, fmt.Sprint(peak>>20, " MB"))
		}
	}
	return nil
}

func (c *contest) runEntry(ctx context.Context, h heat, e entry, warmUp bool) (*load.Result, error) {
	s := e.server
	s.keepCached()
	if warmUp {
		if _, err := e.run(cmp.Or(c.warmUp, c.duration/4)); err != nil {
			return nil, err
		}
	}
	if h.memory && s.underTest {
		if err := s.ResetPeakMemory(); err != nil {
			return nil, err
		}
	}
	used := s.CPU()
	r, err := load.Flawless(e.run(c.duration))
	if err != nil {
		return nil, err
	}
	r.Cores = (s.CPU() - used).Seconds() / r.Seconds
	s.leastCached = min(s.leastCached, s.CachedShare())
	if h.writes {
		err = s.rest(ctx, shortRest)
	}
	return r, err
}

// perRecord repeats a call until a time has passed, and returns the rate of the records that the calls have covered.
// It makes at least one call, and interrupts none.
func perRecord(ctx context.Context, length time.Duration, call func() (records int, err error)) (*load.Result, error) {
	total := 0
	r, err := load.Plan{Callers: 1, Calls: 1}.Repeat(ctx, func(int) error {
		for began := time.Now(); ; {
			records, err := call()
			total += records
			if err != nil || time.Since(began) >= length {
				return err
			}
		}
	})
	r.PerSecond *= float64(total)
	return r, err
}

// finish prints what was measured, also after an error, and ends the servers.
func (c *contest) finish() {
	if len(c.servers) == 0 {
		return
	}
	files := report.NewTable("store | on disk, with logs | least share of its table files in the page cache")
	for _, s := range c.servers {
		files.Addf("%s | %d MB | %.0f %%", s.name, s.DiskBytes()>>20, 100*s.leastCached)
		s.close()
	}
	fmt.Printf("%s\n\n%s\n%s\n%s", report.Machine(), c.rates, c.ratios, files)
}
