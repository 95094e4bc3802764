package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/linear"
)

const (
	// probeInterval is the time between two reads of a table's watcher.
	probeInterval = 2 * time.Second
	// noticeBound is how long a key may be unreadable before doctor has to say so.
	noticeBound = 15 * time.Second
)

// watchDoctor reads the keys of a table in turn. While one stays unreadable, doctor must have a
// critical finding, or fail itself.
func (r *run) watchDoctor(ctx context.Context, at place, model string) {
	for i := 0; sleep(ctx, probeInterval); i++ {
		key, since := keys[i%len(keys)], time.Now()
		due, silent := since.Add(noticeBound), []*reply{}
		for err := unreadable(ctx, at, model, key); err != nil && sleep(ctx, time.Second); err = unreadable(ctx, at, model, key) {
			if len(silent) == 2 { // one could fall between two faults
				r.fail(violated("doctor tells", "%s of %v has been unreadable since %s (%v), but %v", key, at, clockText(since), err, silent[0]))
			}
			if time.Now().Before(due) {
				continue
			}
			if said := at.site.ask(ctx, "doctor"); said.ok() && !said.lacksReports() {
				silent = append(silent, said)
			} else {
				due, silent = time.Now().Add(noticeBound), nil
			}
		}
	}
}

// unreadable returns the error of a read that fails for lack of service. A table that the operator
// has just dropped or renamed lacks none.
func unreadable(ctx context.Context, at place, model, key string) error {
	d := at.door(model, operator)
	defer d.close()
	bounded, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, err := d.call(bounded, linear.Input{Kind: linear.Get, Hash: key})
	if ctx.Err() != nil || errors.Is(err, client.ErrTableNotFound) {
		return nil
	}
	return err
}

// lacksReports tells whether doctor warns of a replica server, or says that it has yet to hear from
// them. It cannot always know more.
func (a *reply) lacksReports() bool {
	return a.mentions("still reporting") || slices.ContainsFunc(a.Rows, func(finding map[string]any) bool {
		return finding["severity"] == "warning" && strings.HasPrefix(fmt.Sprint(finding["subject"]), "node ")
	})
}

// doctorIsContent holds if doctor has no critical finding.
func (r *run) doctorIsContent(s *site) error {
	if said := s.ask(r.ctx, "doctor --watch_for 0"); !said.ok() {
		return fmt.Errorf("cluster %s: %v", s.name, said)
	}
	return nil
}
