//go:build linux

package records

import (
	"fmt"
	"path/filepath"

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
			s.base = base.server
			all = append(all, &ordersStore{title: name, server: s, connect: base.connect})
		}
	}
	return all
}
