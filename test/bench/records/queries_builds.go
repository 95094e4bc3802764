//go:build linux

package records

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/rig"
)

// buildsFlag declares -builds. Its result returns the columns: the base, the control, and the further builds.
func buildsFlag(l *rig.Lab) func() []column {
	var programs []string
	rig.List(l, &programs, "builds", "", "programs to compare with -arion; also the remaining arguments",
		func(program string) ([]string, error) { return []string{program}, rig.Find(program) })
	l.Operands = "builds"
	return func() []column {
		columns := []column{{title: "base", program: l.Arion}, {title: "control", program: l.Arion}}
		for i, program := range programs {
			title := fmt.Sprintf("%d-%s", i+1, filepath.Base(program))
			columns = append(columns, column{title: title, program: program})
		}
		return columns
	}
}

// withBuilds adds a store for each of some builds behind each store of the program under test.
func (o ordersContest) withBuilds(stores []*ordersStore, builds []column, dataSet string) (all []*ordersStore) {
	for _, base := range stores {
		all = append(all, base)
		if !base.server.underTest {
			continue
		}
		for _, b := range builds {
			name := fmt.Sprint(b.title, "-", base.shards)
			s := o.newServer(name, dataSet, o.arion(b.program, 1, base.shards))
			s.underTest = true
			o.bases[s] = base.server
			all = append(all, &ordersStore{title: name, server: s, connect: base.connect})
		}
	}
	return all
}

// compareBuilds is contest.measure in shuffled rounds. It also divides each build by its base, round by round.
func (o ordersContest) compareBuilds(ctx context.Context, h heat) error {
	runs, rates := make([][]*load.Result, len(h.entries)), map[*server]series{}
	for round := 0; round < o.rounds && (round == 0 || !h.once); round++ {
		for _, i := range rand.Perm(len(h.entries)) {
			e := h.entries[i]
			r, err := o.runEntry(ctx, h, e, round == 0 && !h.once)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", h.title, e.column, err)
			}
			runs[i] = append(runs[i], r)
			rates[e.server] = append(rates[e.server], sample{callRate: r.PerSecond})
		}
	}
	for _, e := range h.entries {
		if base := o.bases[e.server]; base != nil {
			ratio := rates[e.server].over(rates[base], callRate).median(callRate)
			o.ratios.Set(h.title, e.column+" ÷ "+base.name, fmt.Sprintf("×%.2f", ratio))
		}
	}
	return o.record(h, runs)
}
