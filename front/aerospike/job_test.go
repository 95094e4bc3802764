package aerospike

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
)

func (m request) asJob(id int) request {
	return m.with(aerospike.FieldQueryID, u64(id)).with(aerospike.FieldFunctionMode, "\x02")
}

func (s *server) awaitJob(id int) (said string) {
	c := s.dial("root")
	s.Await("the end of the job", func() bool {
		said = c.ask(fmt.Sprint("query-show:id=", id))
		return !strings.Contains(said, shareActive)
	})
	return said
}

// stallJobs makes writes busy, but for the first.
func (s *server) stallJobs() { s.Set("replica.write_throttling_by_size", "1*reject*0") }

func TestJobsWriteEachRecordOnce(t *testing.T) {
	s, c := alone(t)
	s.register()
	want := c.fill(jobStep + 10)
	s.createIndex()
	for id, tc := range []struct {
		request
		reached int // the first records
	}{
		{inSet("s").adding(1), len(want)},
		{inSet("").below(11).adding(1), 10},
		{inSet("s").with(aerospike.FieldIndexRange, rangeOfN(0, 1000)).adding(1), len(want)}, // moves them ahead in the index
		{inSet("s").below(6).naming("count"), 3},
		{inSet("none").adding(1), 0},
	} {
		c.expect(aerospike.OK, tc.asJob(-id))
		require.Contains(t, s.awaitJob(-id), fmt.Sprintf("status=done(ok):job-progress=100.00:recs-succeeded=%d:recs-failed=0", tc.reached))
		for i := range tc.reached {
			want[i]++
		}
		require.ElementsMatch(t, want, c.numbers(scan("s")))
	}
	c.expect(aerospike.OK, inSet("s").below(6).naming("regret").asJob(1))
	require.Regexp(t, `done\(ok\).*recs-succeeded=0:recs-failed=2`, s.awaitJob(1))
}

func TestJobsObeyOnlyTheReplaceFlagOfTheWritePolicy(t *testing.T) {
	s, c := alone(t)
	s.register()
	writeZ := inSet("s").flags(0, aerospike.Info2Write, 0, 0).op(bins.OpWrite, bins.ParticleInteger, "z", u64(1))
	count := inSet("s").naming("count")
	merged, replaced := map[string]string{"n": u64(5), "z": u64(1)}, map[string]string{"z": u64(1)}
	counted := map[string]string{"n": u64(6)}
	for id, tc := range []struct {
		name string
		job  request
		want map[string]string
	}{
		{"no policy", writeZ, merged},
		{"replace only", writeZ.flags(0, 0, aerospike.Info3ReplaceOnly, 0), replaced},
		{"create or replace", writeZ.flags(0, 0, aerospike.Info3CreateOrReplace, 0), merged},
		{"create only", writeZ.flags(0, aerospike.Info2CreateOnly, 0, 0), merged},
		{"equal generation", writeZ.flags(0, aerospike.Info2GenerationEqual, 0, 0), merged},
		{"greater generation", writeZ.flags(0, aerospike.Info2GenerationGreater, 0, 0), merged},
		{"function, create only", count.flags(0, aerospike.Info2CreateOnly, 0, 0), counted},
		{"function, replace only", count.flags(0, 0, aerospike.Info3ReplaceOnly, 0), counted},
	} {
		c.call(remove("s", 1))
		c.expect(aerospike.OK, add("s", 1, 5))
		c.expect(aerospike.OK, tc.job.asJob(id), tc.name)
		require.Contains(t, s.awaitJob(id), "recs-succeeded=1:recs-failed=0", tc.name)
		require.Equal(t, tc.want, binsOf(c.call(get("s", 1))), tc.name)
	}
}

func TestResumedJobStillReplacesRecords(t *testing.T) {
	s, _ := alone(t)
	worker, _ := s.detached()
	m := inSet("s").flags(0, aerospike.Info2Write, aerospike.Info3ReplaceOnly, 0).asJob(1)
	j := newJob(worker, &m.Message)
	j.plan, j.step = plan{{Peer: s.self, Slots: []key.Slots{key.AllSlots}}}, &kv.JobStep{ID: 1}
	resumed, err := s.restoreJob([]byte(asJSON(j.saved())))
	require.NoError(t, err)
	require.Equal(t, kv.MustExist|kv.ReplaceBins, modeOf(&resumed.request))
}

func TestJobStatusReportsTimesAndRate(t *testing.T) {
	s, c := alone(t)
	c.fill(1)
	c.expect(aerospike.OK, inSet("s").adding(1).with(aerospike.FieldRecordsPerSec, "\x00\x00\x01\x00").asJob(1))
	require.Regexp(t, `:rps=256:run-time=\d+:time-since-done=\d+$`, s.awaitJob(1))
}

func TestJobWithAnUnknownModuleSaysSo(t *testing.T) {
	s, c := alone(t)
	c.fill(3)
	c.expect(aerospike.OK, inSet("s").naming("count").asJob(1))
	require.Regexp(t, `done\(unknown-module\).*recs-succeeded=0:recs-failed=3`, s.awaitJob(1))
}

func TestRefusedJobs(t *testing.T) {
	s, c := alone(t)
	c.fill(1)
	sound := inSet("s").adding(1).asJob(1)
	c.expect(aerospike.Parameter, inSet("s").asJob(1))
	c.expect(aerospike.Parameter, sound.with(aerospike.FieldFilter, "\x93"))
	c.expect(aerospike.NoIndex, sound.with(aerospike.FieldIndexRange, rangeOfN(0, 1)))
	c.expect(aerospike.UnknownNamespace, sound.with(aerospike.FieldNamespace, "none"))
	c.expect(aerospike.UnknownNamespace, sound.with(aerospike.FieldNamespace, "x;namespace=t"))
	c.expect(aerospike.Parameter, inSet("s").adding(1), "a put without its digest")
	c.expect(aerospike.Parameter, inSet("s").flags(0, aerospike.Info2Write|aerospike.Info2Delete, 0, 0).asJob(1), "a delete without its digest")
	for _, limit := range []aerospike.FieldType{aerospike.FieldUserKey, aerospike.FieldPartitions, aerospike.FieldDigests, aerospike.FieldMaxRecords} {
		c.expect(aerospike.Parameter, sound.with(limit, u64(1)), "field %d would be ignored", limit)
	}
	require.NoError(t, errors.Join(os.Remove(s.jobs.dir), os.WriteFile(s.jobs.dir, nil, 0o600)))
	c.expect(aerospike.ServerError, sound, "after a crash it would pass for done")
	require.Empty(t, c.ask("query-show"))
}

func TestJobsAndAggregationsReportAMissingSetBeforeAMissingIndex(t *testing.T) {
	s, c := alone(t)
	s.register()
	c.fill(1)
	indexed := func(m request) request { return m.with(aerospike.FieldIndexRange, rangeOfN(0, 1)) }
	job := func(set string) request { return indexed(inSet(set)).adding(1).asJob(1) }
	s.Await("the first census", func() bool { return c.call(job("unwritten")).Result == aerospike.NotFound })
	c.expect(aerospike.NoIndex, job("s"))
	c.expect(aerospike.NoIndex, job(""))
	c.expect(aerospike.NotFound, indexed(scan("unwritten")).naming("sum"))
	c.expect(aerospike.NoIndex, indexed(scan("s")).naming("sum"))
	c.expect(aerospike.NoIndex, indexed(scan("unwritten")), "an ordinary query")
}

func TestBusyJobsWaitAndCanBeAborted(t *testing.T) {
	s, c := alone(t)
	c.fill(3)
	s.stallJobs()
	for id := range maxJobs {
		c.expect(aerospike.OK, inSet("s").adding(1).asJob(id))
	}
	c.expect(aerospike.QueryDuplicate, inSet("s").adding(1).asJob(1))
	c.expect(aerospike.Overload, inSet("s").adding(1).asJob(maxJobs))
	require.Len(t, strings.Split(s.dial("bob").ask("query-show"), ";"), maxJobs)
	require.Empty(t, s.dial("eve").ask("query-show"))
	require.Regexp(t, "^ERROR:2:", s.dial("eve").ask("query-show:trid=1"))
	require.Regexp(t, "^ERROR:2:", s.dial("bob").ask("query-abort:trid=1"))
	require.Equal(t, "ok", s.dial("ada").ask("query-abort:trid=1"))
	require.Contains(t, s.awaitJob(1), shareAborted)
	s.Set("replica.write_throttling_by_size", "")
	require.Regexp(t, `done\(ok\).*recs-succeeded=3:`, s.awaitJob(2))
}

func TestJobFollowsThePlanThatWasFirst(t *testing.T) {
	leader, follower := pair(t)
	all := leader.dial("root").fill(20)
	leader.plans.keep(planID{"t", 1}, asJSON(plan{ // from before an election
		{leader.self, []key.Slots{{From: 0, To: 0x8000}}}, {follower.self, []key.Slots{{From: 0x8000, To: key.SlotCount}}},
	}))
	for _, s := range []*server{follower, leader} {
		s.dial("ada").expect(aerospike.OK, inSet("s").adding(1).asJob(1))
		require.Regexp(t, `done\(ok\).*recs-succeeded=[1-9]`, s.awaitJob(1))
	}
	require.ElementsMatch(t, append(all[1:], 20), leader.dial("root").numbers(scan("s")))
}

func TestOnlyOldMarksAreRemoved(t *testing.T) {
	a, old := jobs{dir: t.TempDir()}, time.Now().Add(-markLife-time.Hour)
	require.NoError(t, errors.Join(a.mark(1), a.mark(2), os.Chtimes(a.markOf(1), old, old)))
	a.removeOldMarks()
	require.Equal(t, []bool{false, true}, []bool{a.marked(1), a.marked(2)})
}

func TestJobRepeatsOnlyWhatWasNotWritten(t *testing.T) {
	type tally struct{ succeeded, failed, missed, again int64 }
	write := func(code uint8, until time.Time) tally {
		j, c := emptyJob(1), new(command)
		c.refuse(code)
		again := j.write([]*command{c}, until)
		return tally{j.succeeded.Load(), j.failed.Load(), j.missed.Load(), int64(len(again))}
	}
	for want, codes := range map[tally][]uint8{
		{succeeded: 1}: {aerospike.OK},
		{}:             {aerospike.NotFound, row.FilteredOut},
		{failed: 1}:    {aerospike.FunctionFailed, aerospike.TooBig, aerospike.Parameter},
		{missed: 1}:    {aerospike.Timeout, aerospike.ServerError, aerospike.OutOfSpace, aerospike.Forbidden, aerospike.RoleViolation},
		{again: 1}:     {aerospike.KeyBusy, aerospike.Unavailable, txn.Blocked},
	} {
		for _, code := range codes {
			require.Equal(t, want, write(code, time.Now().Add(time.Hour)), code)
			require.Equal(t, tally{want.succeeded, want.failed, want.missed + want.again, 0}, write(code, time.Time{}), "%d, out of patience", code)
		}
	}
	for _, code := range []uint8{aerospike.Overload, aerospike.QuotaExceeded} {
		require.Equal(t, tally{again: 1}, write(code, time.Time{}), "a limit only slows a job")
	}
}

// A transaction holds the job up between its scan and its write, and changes the record.
func TestJobJudgesARecordWhenItWritesIt(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{})
	c := s.dial("root")
	c.fill(4)
	removed, raised, undone := c.lock(1), c.lock(2), c.lock(3)
	c.expect(aerospike.OK, remove("s", 1).in(removed))
	c.expect(aerospike.OK, inSet("s").below(10).adding(100).asJob(1))
	s.Await("the job's first write", func() bool { return number(c.call(get("s", 0))) == 100 })
	c.expect(aerospike.OK, rolling(1, aerospike.Info4RollForward).in(removed))
	c.expect(aerospike.OK, rolling(2, aerospike.Info4RollForward).in(raised))
	c.expect(aerospike.OK, rolling(3, aerospike.Info4RollBack).in(undone))
	require.Regexp(t, `done\(ok\).*recs-succeeded=2:recs-failed=0`, s.awaitJob(1))
	require.ElementsMatch(t, []int{100, 12, 103}, c.numbers(scan("s")))
}

func TestJobThatPanicsHasFailed(t *testing.T) {
	j := emptyJob(1)
	j.worker.front = &Front{o: Options{NodeID: 1, Log: obs.Discard()}, throttle: obs.NewThrottle(time.Hour)} // it lacks a gate
	j.plan = planOfThree(16)
	require.ErrorContains(t, j.run(), "internal error")
}

func TestJobsThatTouchAndDelete(t *testing.T) {
	s, c := alone(t)
	c.fill(6)
	c.expect(aerospike.OK, add("", 1, 1))
	write := inSet("").flags(0, aerospike.Info2Write, 0, 0)
	c.expect(aerospike.OK, write.below(3).op(bins.OpDeleteAll, 0, "", "").asJob(1))
	require.Contains(t, s.awaitJob(1), "recs-succeeded=4:")
	c.expect(aerospike.OK, write.living(1000).op(bins.OpTouch, 0, "", "").asJob(2))
	require.Contains(t, s.awaitJob(2), "recs-succeeded=3:")
	records, _ := c.stream(scan(""))
	require.Len(t, records, 3)
	for _, r := range records {
		require.True(t, r.Generation == 2 && r.TTL != 0 && number(r) >= 3, r)
	}
}
