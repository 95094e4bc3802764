//go:build linux

package records

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/test/bench/report"
	"github.com/arionkv/arion/test/bench/rig"
)

const (
	// replicatedFeeds is small, because the mixes on three replicas do not read.
	replicatedFeeds = 1000

	profileLength, traceLength = 5 * time.Second, time.Second
)

// trial runs mixes in shuffled rounds, on servers that it loads anew.
type trial struct {
	feedsContest
	keys, loads, shards int
	chosen              []mix
	setUps              []string
	profiles            string

	// The rest belongs to the present set-up.
	setUp                  string
	serverCPUs, callerCPUs []int
	scores                 *scores
}

func newTrial(l *rig.Lab, loads int, rows string) *trial {
	t := &trial{feedsContest: feedsContest{contest: &contest{Lab: l}}}
	l.IntVar(&t.keys, "keys", 50_000, "hash keys, of 50 records each")
	l.IntVar(&t.loads, "loads", loads, "how often new servers are loaded, and the rounds repeated")
	l.IntVar(&t.shards, "shards", 64, "shards of the rows on three replicas")
	l.StringVar(&t.profiles, "profiles", "", "directory for Arion's CPU profiles and execution traces of each row")
	rig.List(l, &t.chosen, "rows", rows, fmt.Sprint("patterns among ", mixes), rig.Among(mixes...))
	rig.List(l, &t.setUps, "processors", "separate", "of servers and callers: separate, shared, or a list of both",
		rig.Among("separate", "shared"))
	return t
}

// run measures each set-up of processors. columns is told how many of them the servers have.
func (t *trial) run(ctx context.Context, columns func(processors int) []column) error {
	all, err := rig.Processors()
	switch {
	case err != nil:
		return err
	case len(t.chosen) == 0 || len(t.setUps) == 0:
		return errors.New("-rows and -processors must not be empty")
	case len(all) < 2 && slices.Contains(t.setUps, "separate"):
		return errors.New("there is only one processor, so use -processors shared")
	}
	for _, setUp := range t.setUps {
		t.setUp = setUp
		t.serverCPUs, t.callerCPUs = all, all
		if setUp == "separate" {
			t.serverCPUs, t.callerCPUs = all[:len(all)/2], all[len(all)/2:]
		}
		t.scores = &scores{columns: columns(len(t.serverCPUs)), rounds: t.rounds, runs: map[[2]string]series{}}
		if err := t.runSetUp(ctx); err != nil {
			return err
		}
	}
	return nil
}

// runSetUp prints what it has measured, also after an error.
func (t *trial) runSetUp(ctx context.Context) error {
	fmt.Printf("%s\n%s processors: servers on %v, callers on %v\n\n",
		report.Machine(), t.setUp, t.serverCPUs, t.callerCPUs)
	defer fmt.Print(t.scores)
	for _, replicated := range []bool{false, true} {
		rows := slices.DeleteFunc(slices.Clone(mixes), func(m mix) bool {
			return m.replicated != replicated || !slices.Contains(t.chosen, m)
		})
		for n := 1; n <= t.loads && len(rows) > 0; n++ {
			log.Printf("load %d of %d, for %v", n, t.loads, rows)
			err := t.runLoad(ctx, rows, t.profiles != "" && n == t.loads)
			if err := errors.Join(err, t.discardServers()); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *trial) discardServers() (err error) {
	for _, s := range t.servers {
		s.close()
		err = cmp.Or(err, os.RemoveAll(s.lab.Dir))
	}
	t.servers = nil
	return err
}

// runLoad loads new servers, and measures rows that have the same number of replicas.
func (t *trial) runLoad(ctx context.Context, rows []mix, profiled bool) error {
	stores := t.declareStores(rows)
	if err := t.loadStores(ctx, stores); err != nil {
		return err
	}
	for _, m := range rows {
		log.Print(m)
		if err := t.runRounds(ctx, m, stores); err != nil {
			return err
		}
		for _, s := range stores {
			if !profiled || !s.server.underTest {
				continue
			}
			if err := t.profile(ctx, m, s); err != nil {
				return fmt.Errorf("profile %s, %s: %w", m, s.title, err)
			}
		}
	}
	return nil
}

// declareStores returns the stores that the rows need, and sets the size of their data.
func (t *trial) declareStores(rows []mix) (stores []*feedStore) {
	replicas, shards := 1, 1
	t.feeds = t.keys
	if rows[0].replicated {
		replicas, shards = 3, t.shards
		t.feeds = min(t.keys, replicatedFeeds)
	}
	var others []rig.Table
	if slices.ContainsFunc(rows, func(m mix) bool { return m.flooded }) {
		others = []rig.Table{{Name: floodTable, Shards: 1}}
	}
	for i, c := range t.scores.columns {
		s := &feedStore{connect: connectArionFeeds}
		switch {
		case c.isArion():
			s.server = t.newServer(c.title, strconv.Itoa(i), t.arion(c.program, replicas, shards, others...))
			s.server.underTest = true
		case slices.ContainsFunc(rows, func(m mix) bool { return !m.arionOnly() }):
			s = c.peer(strconv.Itoa(i))
		default:
			continue
		}
		s.title = c.title
		stores = append(stores, s)
	}
	return stores
}

// loadStores starts the servers on their processors, fills them from those of the callers, and awaits their merges.
func (t *trial) loadStores(ctx context.Context, stores []*feedStore) error {
	if err := rig.RunOn(t.serverCPUs); err != nil {
		return err
	}
	for _, s := range shuffled(stores) {
		if err := t.start(ctx, s.server); err != nil {
			return fmt.Errorf("%s: %w", s.title, err)
		}
	}
	if err := rig.RunOn(t.callerCPUs); err != nil {
		return err
	}
	if err := together(stores, func(s *feedStore) error { return t.prepare(ctx, s) }); err != nil {
		return err
	}
	return together(stores, func(s *feedStore) error { return s.server.awaitMerges(ctx) })
}

// runRounds measures a row. A round that does not count fills the caches first.
func (t *trial) runRounds(ctx context.Context, m mix, stores []*feedStore) error {
	for round := range 1 + t.rounds {
		for _, s := range shuffled(stores) {
			if m.arionOnly() && !s.server.underTest {
				continue
			}
			s.server.keepCached()
			// All servers have the same processors, so the background work of any would delay this one.
			err := together(stores, func(s *feedStore) error { return s.server.rest(ctx, shortRest) })
			if err != nil {
				return err
			}
			figures, err := t.runMix(ctx, m, s, t.duration)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", m, s.title, err)
			}
			if round > 0 {
				t.scores.add(m, s.title, figures)
			}
		}
	}
	return nil
}

// profile records the callers and the servers in a further run. The trace follows the profile, which it would distort.
func (t *trial) profile(ctx context.Context, m mix, s *feedStore) error {
	if err := os.MkdirAll(t.profiles, 0o755); err != nil {
		return err
	}
	prefix := filepath.Join(t.profiles, t.setUp+"."+m.name+"."+s.title)
	var callers bytes.Buffer
	if err := pprof.StartCPUProfile(&callers); err != nil {
		return err
	}
	var running errgroup.Group
	running.Go(func() error {
		const margin = time.Second // for the transfer of the profile
		_, err := t.runMix(ctx, m, s, profileLength+traceLength+margin)
		return err
	})
	errProfile := s.server.Profile(prefix, "profile", profileLength)
	pprof.StopCPUProfile()
	errTrace := s.server.Profile(prefix, "trace", traceLength)
	return cmp.Or(running.Wait(), errProfile, errTrace, os.WriteFile(prefix+".callers.profile", callers.Bytes(), 0o644))
}

func shuffled(stores []*feedStore) (order []*feedStore) {
	for _, i := range rand.Perm(len(stores)) {
		order = append(order, stores[i])
	}
	return order
}

// together calls f for all stores at once.
func together(stores []*feedStore, f func(*feedStore) error) error {
	var group errgroup.Group
	for _, s := range stores {
		group.Go(func() error {
			if err := f(s); err != nil {
				return fmt.Errorf("%s: %w", s.title, err)
			}
			return nil
		})
	}
	return group.Wait()
}
