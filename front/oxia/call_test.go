package oxia

import (
	"bytes"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// scripted plays a leader that answers each update with the next outcomes, and then denies.
type scripted struct {
	mu       sync.Mutex
	outcomes [][]kv.StepOutcome
	got      []*kv.Update
}

func (s *scripted) update(req *rpc.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	arg := arion.NewUpdateRequest()
	if req.Decode(arg) != nil || len(s.got) == len(s.outcomes) {
		req.Fail(code.OperationDisabled)
		return
	}
	w, _ := new(kv.Decoder).Decode(bytes.Clone(arg.Update))
	req.Reply(&arion.UpdateResponse{Steps: kv.AppendStepOutcomes([]byte{}, s.outcomes[len(s.got)])})
	s.got = append(s.got, w.(*kv.Update))
}

// client is that of a server which forwards to s.
func (s *scripted) client(t *testing.T) client {
	t.Parallel()
	n, mux := serve(t, gatetest.Options{Follows: true}), rpc.NewMux()
	mux.Handle(frame.RPCArionUpdate, s.update)
	n.SetLeader(n.Listen(n.Port(mux), gatetest.Server))
	return n.dial("root")
}

func TestLongRangeDeleteGoesOnWhereItStopped(t *testing.T) {
	leader := &scripted{outcomes: [][]kv.StepOutcome{
		{{Status: kv.NotFound}, {Key: ordered("h")}},
		{{Key: ordered("p")}},
		{{}, {Status: kv.Unmet}},
	}}
	got := leader.client(t).write(&wire.WriteRequest{
		Deletes:      []*wire.DeleteRequest{{Key: "before"}},
		DeleteRanges: []*wire.DeleteRangeRequest{{StartInclusive: "a", EndExclusive: "z", OpIndex: 1}},
		Puts:         []*wire.PutRequest{{Key: "then", OpIndex: 2}},
	})
	require.Equal(t, wire.Status_KEY_NOT_FOUND, got.Deletes[0].Status)
	require.Len(t, got.DeleteRanges, 1)
	require.Equal(t, wire.Status_UNEXPECTED_VERSION_ID, got.Puts[0].Status)

	leader.mu.Lock()
	defer leader.mu.Unlock()
	sent, ids := make([][]string, 3), map[[2]uint64]bool{}
	for i, u := range leader.got {
		ids[u.Once.ID] = true
		for _, s := range u.Steps {
			sent[i] = append(sent[i], string(key.AppendUnordered(nil, s.Key)))
		}
	}
	require.Equal(t, [][]string{{"before", "a", "then"}, {"h", "then"}, {"p", "then"}}, sent)
	require.Len(t, ids, 3, "or the rest would be taken for a repetition")
}

func TestHalfDoneRangeDeleteIsNotCalledRefused(t *testing.T) {
	c := (&scripted{outcomes: [][]kv.StepOutcome{{{Key: ordered("h")}}}}).client(t)
	require.Equal(t, codes.DeadlineExceeded, status.Code(c.try(deletesRange("a", "z"))))
	require.Equal(t, codes.PermissionDenied, status.Code(c.try(deletesRange("a", "z"))))
}

func TestOutcomesThatDoNotFitTheRequestEndNoServer(t *testing.T) {
	leader := &scripted{outcomes: [][]kv.StepOutcome{{}, {{}, {}, {}}, {{}}, {{}, {Status: kv.Invalid}}}}
	c := leader.client(t)
	for i := range leader.outcomes {
		require.Error(t, c.try(&wire.WriteRequest{Puts: puts("k").Puts, Deletes: deletes("l").Deletes}), i)
	}
}

// The shard judges the deadline of a write's id by its own clock, which never goes back.
func TestWritesGoOnAfterTheClockWasAhead(t *testing.T) {
	t.Parallel()
	var skew atomic.Int64
	c := serve(t, gatetest.Options{Skew: func() time.Duration { return time.Duration(skew.Load()) }}).dial("root")
	var versions []*wire.Version
	for _, ahead := range []time.Duration{0, 24 * time.Hour, 0} {
		skew.Store(int64(ahead))
		versions = append(versions, c.write(puts("k")).Puts[0].Version)
	}
	require.Equal(t, versions[0].ModifiedTimestamp, versions[2].CreatedTimestamp)
	require.Greater(t, versions[1].ModifiedTimestamp, versions[0].ModifiedTimestamp)
	require.GreaterOrEqual(t, versions[2].ModifiedTimestamp, versions[1].ModifiedTimestamp)
	require.EqualValues(t, 2, versions[2].ModificationsCount)
}

// The outcome of a put has 0 for its session, and that is the id of a shard's first one.
func TestReusedWriteIDEndsNoSessionOfAnother(t *testing.T) {
	n, root := alone(t)
	require.Zero(t, root.session())
	ada := n.listen("ada")
	update := func(s kv.Step) code.Code {
		u, h := kv.Update{Once: kv.Once{ID: [2]uint64{1}}, Steps: []kv.Step{s}}, frame.Header{Name: frame.RPCArionUpdate, AppID: gatetest.Table}
		return code.Of(n.pool.CallPartition(t.Context(), ada, h, &arion.UpdateRequest{Update: u.AppendTo(nil)}, arion.NewUpdateResponse()))
	}
	n.service.sessions.follow(n.Gate.Led(setting.ModelOrdered))
	require.Equal(t, code.OK, update(putStep(&wire.PutRequest{Key: "a"})))
	got := update(kv.Step{Act: kv.ActOpenSession, Timeout: 1})
	require.Empty(t, n.service.sessions.silent(time.Now().Add(time.Second)))
	require.Equal(t, code.InvalidParameters, got)
}

func TestUpdateMayEndEarlyOnlyAtABoundaryBehindAnInvalidStep(t *testing.T) {
	steps := []kv.Step{{Act: kv.ActAppend}, {Act: kv.ActPut}, {Act: kv.ActBoundary}, {Act: kv.ActPut}}
	for n, want := range []bool{false, false, false, true} {
		require.Equal(t, want, outcomesFit(steps, []kv.StepOutcome{{Status: kv.Invalid}, {}, {}}[:n]), n)
		require.False(t, outcomesFit(steps, []kv.StepOutcome{{Status: kv.Unmet}, {}, {}}[:n]), n)
	}
}
