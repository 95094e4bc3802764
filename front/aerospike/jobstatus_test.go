package aerospike

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func (p *fakePeers) jobThatIsDoneHere() *job {
	j := &job{id: planID{"t", 7}, plan: planOfThree(16), worker: &session{front: p.Front}}
	j.done.Store(new(error))
	return j
}

// sayingOfShare answers as a node that knows only the share of one owner.
func sayingOfShare(owner, state string) func(string) string {
	return func(command string) string {
		if strings.Contains(command, "owner="+owner) {
			return state
		}
		return shareLost
	}
}

func TestJobIsDoneOnlyWhenAllSharesAre(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		for _, tc := range []struct{ first, third, want, at string }{
			{shareDone, shareDone, shareDone, ""},
			{shareUnasked, shareDone, shareDone, ""},
			{shareUnasked, shareActive, shareActive, "3"},
			{shareActive, shareDone, shareActive, "1"},
			{shareDone, shareAborted, shareAborted, "3"},
			{shareDone, shareLost, shareLost, "3"},
			{"ERROR:81:no", shareDone, "ERROR:81:no", "1"},
			{silence, shareDone, "the server does not answer", "1"},
		} {
			p.restart("1", sayingOfShare("1", tc.first))
			p.restart("3", sayingOfShare("3", tc.third))
			state, at := p.jobThatIsDoneHere().wholeState()
			require.Equal(t, []string{tc.want, tc.at}, []string{state, at}, tc)
		}
	})
}

func TestWhoseDeathFailsAJob(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		j := p.jobThatIsDoneHere()
		fails := func() bool { state, _ := j.wholeState(); return isFailure(state) }
		p.restart("1", saying(shareDone))
		p.restart("3", saying(shareUnasked))
		require.False(t, fails())
		p.restart("1", nil)
		require.False(t, fails(), "it had finished")
		p.restart("3", nil)
		require.True(t, fails(), "it may have begun since")
		j.plan[2].Slots = nil
		require.False(t, fails(), "it had nothing to do")
	})
}

func TestShareThatIsNotInMemory(t *testing.T) {
	f := &Front{jobs: jobs{dir: t.TempDir()}, plans: plans{texts: map[planID]string{}}}
	tell := func() string {
		return (&session{front: f}).tellShare(nil, new(parseQuestion(askShare+":namespace=t;id=7")))
	}
	require.Equal(t, shareLost, tell(), "it had agreed to a plan, so it has restarted")
	f.plans.keep(planID{"t", 7}, "[]")
	require.Equal(t, shareUnasked, tell())
	require.NoError(t, f.jobs.mark(7))
	require.Equal(t, shareLost, tell(), "it has restarted, and was offered the plan again")
}
