package chaos

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// A mutant is this store with a mistake in it. The sources are replaced while the
// compiler reads them (go build -overlay): no trace of it is in the product.
type mutant struct {
	name  string
	edits []edit
	// test is who must notice, and verdict what it must say.
	test, verdict string
	// pkg is where the test is, if not here.
	pkg string
}

// edit replaces text that occurs exactly once in a file.
type edit struct{ file, old, new string }

const (
	underCuts  = "TestLinearizableUnderCuts"
	underKills = "TestLinearizableUnderKills"

	notLinear = "not linearizable"
	disagree  = "replicas disagree"
)

// coreMutant breaks a rule of the replication core. Its seeded simulation must notice.
func coreMutant(name, file, old, replacement string) mutant {
	return mutant{name: name, edits: []edit{{"internal/raft/core/" + file, old, replacement}}, pkg: "./internal/raft/core", test: "TestSeeds", verdict: "--- FAIL"}
}

// scriptMutant is a coreMutant that costs only time or availability, or needs a rare coincidence. The scripts must notice.
func scriptMutant(name, file, old, replacement string) mutant {
	m := coreMutant(name, file, old, replacement)
	m.test = "TestScripts"
	return m
}

var brokenCore = []mutant{
	coreMutant("lease: followers promise nothing", "election.go", "\t\tc.promise()\n\t\tfallthrough", "\t\tfallthrough"),
	coreMutant("lease: a restart forgets the promise", "election.go",
		"\t\tc.promised = stored.Promised\n\t\tc.promise() // honour any promise that the previous process may have made\n",
		""),
	coreMutant("lease: outlasts a transfer", "election.go", "\tc.revokeLease()\n", ""),
	coreMutant("lease: granted again after a transfer", "election.go", "\tc.barred = max(c.barred, c.state.Term)\n", ""),
	coreMutant("lease: outlasts a change of term", "ready.go", "\tc.revokeLease()\n", ""),
	coreMutant("lease: counts from the reply", "lease.go", "= r.began, true", "= c.now.Time, true"),
	coreMutant("reads: answered before their entries are applied", "lease.go", " && c.waiting[0].index <= c.applied.Index", ""),
	coreMutant("reads: a group of one trusts its commit index", "lease.go", " || c.state.Commit < c.termStart", ""),
	coreMutant("acknowledges what is not saved", "ready.go", "\tif len(c.saves) == 0 {", "\tif len(c.saves) >= 0 {"),
	coreMutant("acknowledges an entry that was replaced", "propose.go", "case term != p.term:", "case term != p.term && false:"),
	coreMutant("refuses what a snapshot may contain", "propose.go", "\t\tc.answer(p.token, 0, ErrUnknown)\n\t}\n\tc.proposed", "\t\tc.answer(p.token, 0, ErrNotLeader)\n\t}\n\tc.proposed"),
	coreMutant("members: a change is told before it is synced", "change.go", "Sync: true", "Sync: false"),
	scriptMutant("members: a member hears of its removal before that is synced", "core.go",
		"case c.revealsUnsyncedCommit(&m):", "case false:"),
	scriptMutant("members: one of two voters commits its own removal", "core.go", " || c.handsOverFor(m)", ""),
	scriptMutant("members: a rooted group replays its log", "apply.go", "\tc.root()\n", ""),
	coreMutant("snapshots: installed before they are recorded", "snapshot.go", "uint64(len(c.saves)) + 1,", "0,"),
	coreMutant("snapshots: the log is truncated after a failed sync", "snapshot.go", "if durable && ", "if "),
	coreMutant("sleeps with work under way", "sleep.go", " && c.settled() {", " {"),
	scriptMutant("sleeps on without a majority", "sleep.go", "case c.majorityReplies():", "case true:"),
	scriptMutant("sleeps on although a follower disagrees", "sleep.go", "if m.Reject && ", "if false && "),
	scriptMutant("sleeps up an election", "sleep.go", "\t\tc.heardLeader()\n", ""),
	scriptMutant("sleeps through a write", "propose.go", "\tc.wake()\n", ""),
	scriptMutant("lease: a replica campaigns in spite of its promise", "election.go", "if c.mayVote() && !c.now.Stalled", "if !c.now.Stalled"),
}

var brokenBuilds = append(brokenCore, []mutant{{
	name: "lease margin negative",
	edits: []edit{{
		"internal/raft/core/lease.go", "ElectionTicks-LeaseMarginTicks", "ElectionTicks+30",
	}},
	test: underCuts, verdict: notLinear,
}, {
	name: "leader reads without a lease",
	edits: []edit{{
		"replica/shard/shard.go",
		"\tp.group.NoteRead()\n",
		"\tif p.leadership.get().mine {\n\t\treturn true\n\t}\n\tp.group.NoteRead()\n",
	}},
	test: underCuts, verdict: notLinear,
}, {
	name: "followers read",
	edits: []edit{{
		"replica/shard/shard.go",
		"\tp.group.NoteRead()\n",
		"\tif !p.leadership.get().mine {\n\t\treturn true\n\t}\n\tp.group.NoteRead()\n",
	}},
	test: underCuts, verdict: notLinear,
}, {
	name: "acknowledges before commit",
	edits: []edit{{
		"replica/shard/proposer.go",
		"\tr.mu.Lock()\n\tr.flights = append(",
		"\tif _, put := f.writes[0].op.(*kv.Put); put {\n\t\tf.writes[0].done(kv.Outcome{}, nil)\n\t\tf.writes[0].done = func(kv.Outcome, error) {}\n\t\tf.writes[0].trace = nil\n\t}\n\tr.mu.Lock()\n\tr.flights = append(",
	}},
	test: underCuts, verdict: notLinear,
}, {
	name: "unknown outcomes called refusals",
	edits: []edit{{
		"replica/shard/proposer.go", "\tf.fail(kv.ErrTimeout)\n", "\tf.fail(kv.ErrNotLeader)\n",
	}},
	// Random cuts seldom commit an entry that its leader has given up, while the client still waits.
	pkg: "./replica/shard", test: "TestAnswersAreTrueWhateverRaftDoes", verdict: "--- FAIL",
}, {
	name: "apply by the wall clock",
	edits: []edit{{
		"replica/apply/apply.go",
		"nowSec: record.SecondsAt(stamp)",
		"nowSec: record.SecondsAt(uint64(time.Now().UnixMilli()))",
	}, {
		"replica/apply/apply.go", "\t\"fmt\"\n", "\t\"fmt\"\n\t\"time\"\n",
	}},
	test: underCuts, verdict: disagree,
}, {
	name: "applies again after a restart",
	edits: []edit{{
		"replica/shard/machine.go", "{ return m.applied.Load() }",
		"{ return m.applied.Load() - min(m.applied.Load(), 5) }",
	}, {
		"replica/apply/apply.go", "\tif index <= a.state.AppliedIndex {\n", "\tif index == 0 {\n",
	}},
	test: underKills, verdict: "--- FAIL: " + underKills,
}, {
	name: "row cache keeps what a write replaces",
	edits: []edit{{
		"replica/engine/rowcache/engine.go", "\tif e.used.Load() {\n\t\te.takeOut(b)\n", "\tif false {\n\t\te.takeOut(b)\n",
	}},
	test: underCuts, verdict: notLinear,
}, {
	name:  "retry gets a new id",
	edits: []edit{{"client/once.go", "\tcase c.maybe:", "\tcase false:"}},
	test:  underCuts, verdict: notLinear,
}, {
	name:  "original runs after its retry",
	edits: []edit{{"replica/apply/once.go", "<= marks.RetriedMS:", "<= marks.RetriedMS && id.Retry:"}},
	test:  underCuts, verdict: notLinear,
}}...)

// attempts is how often a mutant may get away: its mistake shows only when a
// fault comes at the right moment.
const attempts = 4

// TestMutantsFit notices, at every run, sources that have moved away under the mutants.
func TestMutantsFit(t *testing.T) {
	for _, m := range brokenBuilds {
		m.overlay(t)
	}
}

// TestMutantsAreCaught shows that the checks can fail: each broken build must be
// found out by the test named.
func TestMutantsAreCaught(t *testing.T) {
	skip.IfShort(t)
	if !*mutants {
		t.Skip("builds the store many times; needs -chaos.mutants")
	}
	for _, m := range brokenBuilds {
		t.Run(m.name, func(t *testing.T) {
			overlay := m.overlay(t)
			program := ""
			if m.test == underKills {
				var err error
				program, err = cluster.Build("arion-mutant", overlay)
				require.NoError(t, err)
			}
			checker := m.buildChecker(t, overlay)
			for attempt := range attempts {
				if m.caught(t, checker, program) {
					t.Logf("caught at attempt %d", attempt+1)
					return
				}
			}
			t.Errorf("got away %d times: the checker is blind for it", attempts)
		})
	}
}

// overlay writes the changed sources and the list of them that go build reads.
func (m mutant) overlay(t *testing.T) string {
	dir, root := t.TempDir(), cluster.Root()
	replace := map[string]string{}
	for _, e := range m.edits {
		path := filepath.Join(root, e.file)
		from := path
		if changed, ok := replace[path]; ok {
			from = changed
		}
		text, err := os.ReadFile(from)
		require.NoError(t, err)
		require.Equal(t, 1, strings.Count(string(text), e.old), "%q must occur once in %s: adapt the mutant", e.old, e.file)
		to := filepath.Join(dir, strings.ReplaceAll(e.file, "/", "_"))
		require.NoError(t, os.WriteFile(to, []byte(strings.Replace(string(text), e.old, e.new, 1)), 0o644))
		replace[path] = to
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	path := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(path, list, 0o644))
	return path
}

// buildChecker builds these tests with the mistake in the servers of the process.
func (m mutant) buildChecker(t *testing.T, overlay string) string {
	path := filepath.Join(cluster.Root(), ".build", "test", "chaos-mutant.test")
	cmd := exec.Command("go", "test", "-c", "-trimpath", "-overlay", overlay, "-o", path, cmp.Or(m.pkg, "./test/chaos"))
	cmd.Dir = cluster.Root()
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return path
}

func (m mutant) caught(t *testing.T, checker, program string) bool {
	cmd := exec.Command(checker, "-test.run", "^"+m.test+"$", "-test.v", "-test.timeout", "10m")
	if m.pkg == "" {
		cmd.Args = append(cmd.Args, "-chaos.time", "30s")
	} else {
		cmd.Dir = filepath.Join(cluster.Root(), m.pkg)
	}
	if m.test == "TestSeeds" {
		cmd.Args = append(cmd.Args, "-core.seeds", "1000")
	}
	cmd.Env = append(os.Environ(), "ARION_BIN="+program)
	out, err := cmd.CombinedOutput()
	if err == nil {
		return false
	}
	if !strings.Contains(string(out), m.verdict) {
		t.Logf("failed, but for another reason:\n%s", tail(string(out), 4000))
		return false
	}
	return true
}

func tail(s string, n int) string { return s[max(0, len(s)-n):] }
