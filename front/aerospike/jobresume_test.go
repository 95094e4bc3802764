package aerospike

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/skip"
)

// resumedRecords are enough for several rounds of writes.
const resumedRecords = 3 * jobStep

// holdUp locks the last record that a scan meets, so that a job stops part of the way. It returns the
// request that lets the job go on.
func (c *client) holdUp() request {
	all := c.numbers(scan("s"))
	last := all[len(all)-1]
	return rolling(last, aerospike.Info4RollBack).in(c.lock(last))
}

func plus(all []int, n int) (out []int) {
	for _, i := range all {
		out = append(out, i+n)
	}
	return out
}

// awaitWrites returns once the server's own share of job 1 has written something.
func (s *server) awaitWrites() {
	s.Await("the first writes", func() bool { j, _ := s.jobs.find(1); return j.succeeded.Load() > 0 })
}

// restartJobs makes the server forget all that is not in the files of its jobs, and read those.
func (s *server) restartJobs() {
	s.jobs.close()
	s.jobs.mu.Lock()
	s.jobs.all, s.jobs.closed = nil, false
	s.jobs.mu.Unlock()
	s.jobs.resume(s.restoreJob)
}

func TestRestartedJobWritesNoRecordTwice(t *testing.T) {
	skip.IfShort(t)
	for name, tc := range map[string]struct {
		job   request
		added int
	}{
		"operations": {inSet("s").adding(1000), 1000},
		"index":      {inSet("s").with(aerospike.FieldIndexRange, rangeOfN(0, 1_000_000)).adding(1000), 1000},
		"function":   {inSet("s").naming("count"), 1},
	} {
		t.Run(name, func(t *testing.T) {
			s, c := alone(t)
			s.register()
			all := c.fill(resumedRecords)
			s.createIndex()
			release := c.holdUp()
			s.dial("ada").expect(aerospike.OK, tc.job.asJob(1))
			s.awaitWrites()
			s.restartJobs()
			require.Contains(t, c.ask("query-show:id=1"), shareActive)
			c.expect(aerospike.OK, release)
			require.Contains(t, s.awaitJob(1), shareDone)
			require.ElementsMatch(t, plus(all, tc.added), c.numbers(scan("s")))

			s.restartJobs()
			require.Contains(t, c.ask("query-show:id=1"), shareDone, "the result outlives a restart")
		})
	}
}

// sharedJob gives the upper half of job 1 to the follower, which has to forward its writes.
func sharedJob(leader, follower *server, m request) {
	leader.plans.keep(planID{"t", 1}, asJSON(plan{
		{leader.self, []key.Slots{{From: 0, To: 0x8000}}}, {follower.self, []key.Slots{{From: 0x8000, To: key.SlotCount}}},
	}))
	for _, s := range []*server{leader, follower} {
		s.dial("ada").expect(aerospike.OK, m.asJob(1))
	}
}

func TestDeputyFinishesAJobAndItsOwnerDoesNotRepeatIt(t *testing.T) {
	leader, follower := pair(t)
	c := leader.dial("root")
	all := c.fill(resumedRecords)
	release := c.holdUp()
	sharedJob(leader, follower, inSet("s").adding(1000))
	follower.awaitWrites()
	follower.jobs.close()
	leader.setPeers()
	require.Contains(t, c.ask("query-show:id=1"), shareActive)
	c.expect(aerospike.OK, release)
	require.Contains(t, leader.awaitJob(1), shareDone)
	want := plus(all, 1000)
	require.ElementsMatch(t, want, c.numbers(scan("s")))

	var later []request
	for i := range resumedRecords {
		want, later = append(want, 7), append(later, add("s", resumedRecords+i, 7))
	}
	c.numbers(batch(later...))
	follower.restartJobs()
	require.Contains(t, follower.awaitJob(1), shareDone)
	require.ElementsMatch(t, want, c.numbers(scan("s")), "records that were written after the job was reported as done")
}

func TestAbortedJobIsNotResumed(t *testing.T) {
	s, c := alone(t)
	c.fill(resumedRecords)
	release := c.holdUp()
	c.expect(aerospike.OK, inSet("s").adding(1000).asJob(1))
	s.awaitWrites()
	j, _ := s.jobs.find(1)
	unfinished := j.saved()
	require.Equal(t, "number-of-queries-killed:1", c.ask("query-abort-all"))
	require.Contains(t, s.awaitJob(1), shareAborted)
	c.expect(aerospike.OK, release)
	want := c.numbers(scan("s"))

	require.NoError(t, s.jobs.save(unfinished)) // as on a deputy that has not heard of the abort
	s.restartJobs()
	require.Contains(t, s.awaitJob(1), shareAborted)
	require.Equal(t, want, c.numbers(scan("s")))
}

func TestJobIsNotResumedOnAnotherTableOfItsName(t *testing.T) {
	s, c := alone(t)
	all := c.fill(3)
	m := inSet("s").adding(1).asJob(1)
	j := newJob(&session{front: s.Front}, &m.Message)
	j.plan, j.step, j.table = plan{{s.self, []key.Slots{key.AllSlots}}}, &kv.JobStep{ID: 1, Until: 1 << 31}, 99
	j, err := s.restoreJob([]byte(asJSON(j.saved())))
	require.NoError(t, err)
	require.Zero(t, s.jobs.begin(j))
	require.Regexp(t, "^ERROR:1:.*only some", s.awaitJob(1))
	require.ElementsMatch(t, all, c.numbers(scan("s")))
}

func TestJobWhoseWritesAreDeniedFails(t *testing.T) {
	s, c := alone(t)
	c.fill(3)
	s.Set(setting.DenyClients, "timeout*write")
	c.expect(aerospike.OK, inSet("s").adding(1).asJob(1))
	require.Regexp(t, "^ERROR:1:.*only some.*writes were not applied", s.awaitJob(1))
	s.restartJobs()
	require.Regexp(t, "^ERROR:1:.*writes were not applied", c.ask("query-show:id=1"))
}

// The index query has found the record, and a client then moves it out of the range.
func TestJobAsksItsIndexConditionAgain(t *testing.T) {
	s, c := alone(t)
	c.fill(3)
	s.createIndex()
	worker, _ := s.detached()
	m := inSet("s").with(aerospike.FieldIndexRange, rangeOfN(0, 5)).adding(100).asJob(1)
	j := newJob(worker, &m.Message)
	records, _ := c.stream(scan("s"))
	c.expect(aerospike.OK, add("s", 1, 10))
	search, _ := j.search()
	require.NoError(t, j.take(appendTargets(nil, records), search))
	require.ElementsMatch(t, []int{100, 11, 102}, c.numbers(scan("s")))
}

func TestOnlyServersSendStepsOfJobs(t *testing.T) {
	s, _ := alone(t)
	s.dial("ada").expect(aerospike.RoleViolation, add("s", 1, 1).with(aerospike.FieldJob, string((&kv.JobStep{ID: 1, Until: 1 << 31}).AppendTo(nil))))
}

func TestDeputiesAreTheNextNodesWithTheNamespace(t *testing.T) {
	var p plan
	for id := range int64(5) {
		p = append(p, share{Peer{NodeID: id + 1}, []key.Slots{}})
	}
	p[4].Slots = nil
	require.Equal(t, []int64{3, 4, 1}, p.succession(3))
	require.Equal(t, []int64{1}, p[:1].succession(1))
}

func TestRoundsKeepTheOrderOfEachLane(t *testing.T) {
	var targets []target
	for i, lane := range []byte{1, 2, 1, 1 + kv.JobLanes, 3, 2} {
		targets = append(targets, target{})
		targets[i].stored[0], targets[i].stored[len(targets[i].stored)-1] = byte(i), lane
	}
	pick := func(at ...int) (out []target) {
		for _, i := range at {
			out = append(out, targets[i])
		}
		return out
	}
	require.Equal(t, [][]target{pick(0, 1, 4), pick(2, 5), pick(3)}, rounds(slices.Clone(targets)))
}

func TestDamagedJobFilesAreSkipped(t *testing.T) {
	f := &Front{jobs: jobs{dir: t.TempDir(), log: obs.Discard()}}
	for i, saved := range []savedJob{{}, {Format: savedFormat + 1}, {Format: savedFormat, Plan: planOfThree(16), Request: []byte("no frame at all")}} {
		saved.Step.ID = uint64(i)
		require.NoError(t, f.jobs.save(&saved))
	}
	f.jobs.resume(f.restoreJob)
	require.Empty(t, f.jobs.list())
}

func TestJobWaitsForAnIndexThatItsLeaderLacks(t *testing.T) {
	leader, follower := pair(t)
	c := leader.dial("root")
	all := c.fill(20)
	x, err := indexDefinition(new(parseQuestion(createN)))
	require.NoError(t, err)
	follower.Set(setting.IndexesName, setting.IndexesText([]setting.Index{x}))
	leader.plans.keep(planID{"t", 1}, asJSON(plan{{Peer: leader.self}, {follower.self, []key.Slots{key.AllSlots}}}))
	follower.dial("root").expect(aerospike.OK, inSet("s").with(aerospike.FieldIndexRange, rangeOfN(0, 100)).adding(1000).asJob(1))
	leader.createIndex()
	require.Contains(t, follower.awaitJob(1), shareDone)
	require.ElementsMatch(t, plus(all, 1000), c.numbers(scan("s")))
}
