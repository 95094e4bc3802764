package duplicate

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// A history is a random sequence of an operator's commands on two or three clusters, with a writer between them. Any
// command may be refused. After each, all tables are read and compared with what the commands permit:
//
//	history_commands_test.go  the operator and the writer
//	history_records_test.go   why a record may appear or disappear, and what a duplication must deliver
//	history_backups_test.go   what backups must keep, and that a protected table can be restored
//
// A seed determines the commands, but not the order in which goroutines run. The rules hold for every order.

var (
	historyCount = flag.Uint64("histories", 8, "how many histories TestHistories runs")
	firstHistory = flag.Uint64("histories.first", 1, "the seed of the first history")
)

const (
	historySteps = 20
	// settleTime lets the servers notice a change of settings, which they check once a second.
	settleTime = 1100 * time.Millisecond
	// deliveryTime is how long a duplication may report that it follows while the tables differ.
	deliveryTime = time.Minute
	// requestTime is for how long a sender tries to deliver one request.
	requestTime = 10 * time.Second
)

func TestHistories(t *testing.T) {
	skip.IfShort(t)
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // each simulation collects its garbage when it ends
	counts := map[string]int{}
	for seed := *firstHistory; seed < *firstHistory+*historyCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			cluster.Simulate(t, seed, func(t *testing.T, w *cluster.World) { newHistory(t, w, seed, counts).run() })
		})
	}
	t.Log(counts)
}

type history struct {
	t       *testing.T
	random  *rand.Rand
	model   string
	sites   []*historySite
	journal strings.Builder
	counts  map[string]int // of successful commands and of checks
	skipped time.Duration  // by which the servers' clocks are ahead
	wiped   bool           // whether any table has been wiped

	readings []time.Time // when each reading of all tables began

	// moment orders the steps, writes and removals.
	moment       int
	stepBegan    int
	writes       map[value]*write
	duplications map[uint64]*duplication
}

type historySite struct {
	*site
	name   string
	admin  *admin.Admin
	tables []*watchedTable // including the dropped ones
	// installs counts how often the cluster has been replaced by an empty one at the same addresses.
	installs int
	backups
}

func newHistory(t *testing.T, w *cluster.World, seed uint64, counts map[string]int) *history {
	h := &history{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), counts: counts,
		writes: map[value]*write{}, duplications: map[uint64]*duplication{},
	}
	h.model = pick(h, "records", "bins")
	for _, name := range []string{"a", "b", "c"}[:pick(h, 2, 2, 3)] {
		s := startSite(t, w, cluster.Options{Name: name, Change: func(_ string, c *config.Config) {
			// No group has a second member, so frequent ticks would only cost time.
			c.Raft.Tick = 300 * time.Millisecond
		}})
		h.sites = append(h.sites, &historySite{site: s, name: name, admin: admin.New(s.client)})
	}
	return h
}

func (h *history) logIfFailed() {
	if h.t.Failed() {
		h.t.Logf("the history, with the model %s:\n%s", h.model, &h.journal)
	}
}

func (h *history) run() {
	defer h.logIfFailed()
	h.step(func() { h.createTable(h.sites[0], table) })
	operations := slices.Concat(tableOperations, backupOperations)
	if len(h.sites) > 2 || !h.oneIn(4) {
		operations = slices.Concat(pick(h, tableOperations, operations), duplicationOperations)
		for _, l := range h.firstLinks() {
			h.step(func() { h.duplicate(h.sites[l[0]].named(table), h.sites[l[1]]) })
		}
	}
	// Each history has its own mix, so that some repeat a few commands in many orders.
	var mix []operation
	for _, o := range operations {
		for range o.weight * pick(h, 1, 2, 6) {
			mix = append(mix, o)
		}
	}
	for done, tries := 0, 0; done < historySteps && tries < 10*historySteps; tries++ {
		o, t := pick(h, mix...), h.pickTable(pick(h, h.sites...))
		if t == nil {
			h.step(func() { h.createTable(pick(h, h.sites...), table) })
		} else if h.step(func() { o.do(h, t) }) {
			done++
		}
	}
	h.restoreAll()
}

// firstLinks returns the duplications with which the history begins.
func (h *history) firstLinks() []link {
	if len(h.sites) == 2 {
		return pick(h, oneWay, pair)
	}
	return pick(h, chain, twoCopies, twoSenders, hub, detour, ring, mesh)
}

// others returns all sites but s.
func (h *history) others(s *historySite) []*historySite {
	return slices.DeleteFunc(slices.Clone(h.sites), func(other *historySite) bool { return other == s })
}

// step runs a command and lets the writer follow at once. It returns false if do has found no command that applies.
func (h *history) step(do func()) bool {
	h.stepBegan = h.next()
	before := h.journal.Len()
	do()
	if h.journal.Len() == before {
		return false
	}
	h.listTables()
	for range h.random.IntN(6) {
		h.writeRecord(h.pickTable(pick(h, h.sites...)))
	}
	h.settle()
	return true
}

// settle checks the rules until every duplication that follows has delivered its changes.
func (h *history) settle() {
	for began := time.Now(); ; {
		time.Sleep(settleTime)
		h.listTables()
		h.readTables()
		err := h.checkDeliveries()
		if err == nil {
			break
		}
		if time.Since(began) > deliveryTime {
			h.violated("delivery", "%v", err)
		}
	}
	for _, s := range h.sites {
		h.checkBackups(s)
	}
}

func (h *history) next() int {
	h.moment++
	return h.moment
}

// now returns the time of the servers.
func (h *history) now() time.Time { return time.Now().Add(h.skipped) }

func (h *history) note(format string, args ...any) {
	fmt.Fprintf(&h.journal, "%s %s\n", h.now().UTC().Format("02 15:04:05"), fmt.Sprintf(format, args...))
}

func (h *history) violated(rule, format string, args ...any) {
	h.t.Helper()
	require.FailNow(h.t, "violated: "+rule+": "+fmt.Sprintf(format, args...))
}

// command runs a line of the shell, and reports whether it has succeeded.
func (h *history) command(s *historySite, format string, args ...any) bool {
	ctx, cancel := context.WithCancel(h.t.Context())
	defer cancel()
	defer time.AfterFunc(deliveryTime, cancel).Stop()
	words := strings.Fields(fmt.Sprintf(format, args...))
	_, errs, status := s.Shell(ctx, words...)
	if status != 0 {
		h.note("%s> %s: FAILED: %.300s", s.name, strings.Join(words, " "), strings.Join(strings.Fields(errs), " "))
		return false
	}
	h.note("%s> %s", s.name, strings.Join(words, " "))
	h.counts[words[0]+" "+words[1]]++
	return true
}

func pick[T any](h *history, choices ...T) T { return choices[h.random.IntN(len(choices))] }

func (h *history) oneIn(n int) bool { return h.random.IntN(n) == 0 }
