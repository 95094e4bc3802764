package host

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/discovery"
)

// metas answers SYNC by address and remembers who was asked.
type metas struct {
	answers map[string]func(*arion.SyncResponse) error
	asked   []string
	got     []arion.SyncRequest
}

func (m *metas) Call(_ context.Context, addr, _ string, arg, result frame.Message) error {
	m.got = append(m.got, *arg.(*arion.SyncRequest))
	m.asked = append(m.asked, addr)
	answer, ok := m.answers[addr]
	if !ok {
		return errors.New("unreachable")
	}
	return answer(result.(*arion.SyncResponse))
}

func leads(r *arion.SyncResponse) error {
	r.Err = base.ErrorCodeOf(code.OK)
	return nil
}

func refers(to string) func(*arion.SyncResponse) error {
	return func(r *arion.SyncResponse) error {
		r.Err, r.LeaderAddress = base.ErrorCodeOf(code.ForwardToOthers), to
		return nil
	}
}

func TestSyncFindsTheLeader(t *testing.T) {
	for name, tc := range map[string]struct {
		answers map[string]func(*arion.SyncResponse) error
		known   string
		asked   []string
		leader  string // "" = fails
	}{
		"first one leads":    {map[string]func(*arion.SyncResponse) error{"a": leads}, "", []string{"a"}, "a"},
		"dead, then leads":   {map[string]func(*arion.SyncResponse) error{"b": leads}, "", []string{"a", "b"}, "b"},
		"known leader first": {map[string]func(*arion.SyncResponse) error{"b": leads}, "b", []string{"b"}, "b"},
		"referral": {map[string]func(*arion.SyncResponse) error{"a": refers("c"), "c": leads}, "",
			[]string{"a", "c"}, "c"},
		"outside the list": {map[string]func(*arion.SyncResponse) error{"a": refers("x"), "x": leads}, "",
			[]string{"a", "x"}, "x"},
		"circle": {map[string]func(*arion.SyncResponse) error{"a": refers("b"), "b": refers("a")}, "",
			[]string{"a", "b", "b", "a", "c"}, ""},
		"refers to nobody": {map[string]func(*arion.SyncResponse) error{"a": refers(""), "b": leads}, "",
			[]string{"a", "b"}, "b"},
		"the reply has no status " +
			"code": {map[string]func(*arion.SyncResponse) error{"a": func(*arion.SyncResponse) error { return nil },
			"b": leads}, "", []string{"a", "b"}, "b"},
		"nobody": {nil, "b", []string{"b", "a", "c"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := &metas{answers: tc.answers}
			l := metaLink{pool: m, metas: discovery.Open(t.TempDir(), []string{"a", "b", "c"}), leader: tc.known, clock: clock.New(clock.Options{})}
			_, err := l.sync(context.Background(), arion.NewSyncRequest())
			require.Equal(t, tc.leader == "", err != nil, "%v", err)
			require.Equal(t, tc.asked, m.asked)
			require.Equal(t, tc.leader, l.leader)
		})
	}
}

func TestSyncLeavesOutWhatTheMetasHave(t *testing.T) {
	m, has, lost := &metas{}, int64(0), error(nil)
	m.answers = map[string]func(*arion.SyncResponse) error{"a": func(r *arion.SyncResponse) error {
		if q := m.got[len(m.got)-1]; q.SinceReport != 0 && q.SinceReport != has {
			r.Err = base.ErrorCodeOf(code.IncompleteData)
		} else {
			r.Err, has = base.ErrorCodeOf(code.OK), q.ReportID
		}
		return lost
	}}
	l := metaLink{pool: m, metas: discovery.Open(t.TempDir(), []string{"a"}), clock: clock.New(clock.Options{})}
	var held []arion.ReplicaReport
	for group := range int64(10) {
		held = append(held, arion.ReplicaReport{Group: group, State: arion.ReplicaState_SERVING})
	}
	for _, step := range []struct {
		name    string
		happens func()
		sent    []int // reports in each call
	}{
		{"the first", func() {}, []int{10}},
		{"idle", func() {}, []int{0}},
		{"an election", func() { held[3].Term++ }, []int{1}},
		{"one goes and one comes", func() { held[0].Group = 99 }, []int{10}},
		{"the meta server has restarted", func() { has = 0 }, []int{0, 10}},
		{"the answer is lost", func() { held[3].LeaseValid, lost = true, errors.New("timeout") }, []int{1}},
		{"so nobody knows what the metas have", func() { held[3].LeaseValid, lost = false, nil }, []int{10}},
		{"one is closed", func() { held[5].State = arion.ReplicaState_KEPT }, []int{1}},
		{"and waits to be given up", func() {}, []int{1}},
	} {
		step.happens()
		req := arion.NewSyncRequest()
		for _, r := range held {
			req.Replicas = append(req.Replicas, &r)
		}
		m.got = nil
		_, err := l.sync(t.Context(), req)
		require.ErrorIs(t, err, lost, step.name)
		var sent []int
		for _, q := range m.got {
			sent = append(sent, len(q.Replicas))
		}
		require.Equal(t, step.sent, sent, step.name)
	}
}

// stalled are meta servers of which the first never answers.
type stalled struct{ metas }

func (s *stalled) Call(ctx context.Context, addr, name string, arg, result frame.Message) error {
	if addr == "a" {
		<-ctx.Done()
	}
	return s.metas.Call(ctx, addr, name, arg, result)
}

func TestStalledMetaServerCostsOneTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &stalled{metas{answers: map[string]func(*arion.SyncResponse) error{"b": leads}}}
		l := metaLink{pool: m, metas: discovery.Open(t.TempDir(), []string{"a", "b"}), clock: clock.New(clock.Options{})}
		closing, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err := l.sync(closing, arion.NewSyncRequest())
		require.Error(t, err)

		began := time.Now()
		for range 2 {
			_, err := l.sync(t.Context(), arion.NewSyncRequest())
			require.NoError(t, err)
		}
		require.Equal(t, syncTimeout, time.Since(began))
		require.Equal(t, []string{"a", "a", "b", "b"}, m.asked)
	})
}

func TestExpulsionIsHeardAmongOtherFailures(t *testing.T) {
	m := &metas{answers: map[string]func(*arion.SyncResponse) error{"b": func(r *arion.SyncResponse) error {
		r.Err, r.Hint, r.Expelled = base.ErrorCodeOf(code.InconsistentState), "runs elsewhere", true
		return nil
	}}}
	l := metaLink{pool: m, metas: discovery.Open(t.TempDir(), []string{"a", "b", "c"}), clock: clock.New(clock.Options{})}
	_, err := l.sync(t.Context(), arion.NewSyncRequest())
	refused, _ := errors.AsType[*refusal](err)
	require.Equal(t, &refusal{"meta server b: runs elsewhere", true}, refused)
}
