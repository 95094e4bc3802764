package oxia

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/route"
)

func TestStepsGoByOpIndex(t *testing.T) {
	w := write{request: &wire.WriteRequest{
		Puts:         []*wire.PutRequest{{Key: "p", OpIndex: 2}},
		Deletes:      []*wire.DeleteRequest{{Key: "d"}},
		DeleteRanges: []*wire.DeleteRangeRequest{{OpIndex: 1}},
	}}
	var acts []kv.Act
	for _, s := range w.appendSteps([]kv.Step{{Act: kv.ActBoundary}}) {
		acts = append(acts, s.Act)
	}
	require.Equal(t, []kv.Act{kv.ActBoundary, kv.ActRemove, kv.ActRemoveRange, kv.ActPut}, acts)
	w.outcomes = []kv.StepOutcome{{Status: kv.NotFound}, {}, {Status: kv.Unmet}}
	got, err := w.response()
	require.NoError(t, err)
	require.Equal(t, wire.Status_UNEXPECTED_VERSION_ID, got.Puts[0].Status)
	require.Nil(t, got.Puts[0].Version)
	require.Equal(t, wire.Status_KEY_NOT_FOUND, got.Deletes[0].Status)
	require.Equal(t, wire.Status_OK, got.DeleteRanges[0].Status)
}

func TestCheckWrite(t *testing.T) {
	for text, p := range map[string]*wire.PutRequest{
		"partition key":       {SequenceKeyDelta: []uint64{1}},
		"first sequence":      {SequenceKeyDelta: []uint64{0, 1}, PartitionKey: new("")},
		"override_version_id": {OverrideVersionId: new(int64(-7))},
	} {
		err := checkWrite(&wire.WriteRequest{Puts: []*wire.PutRequest{{}, p}})
		require.ErrorContains(t, err, text)
		require.Equal(t, codes.InvalidArgument, status.Code(err))
	}
}

// Clients repeat what fails with a reason, so that a write in doubt must have none.
func TestWriteInDoubtIsNotRetried(t *testing.T) {
	s := &service{gate: &gate.Gate{}}
	require.NotEmpty(t, status.Convert(s.refusal(t.Context(), 0, kv.ErrBusy)).Details())
	for _, last := range []error{kv.ErrBusy, kv.ErrNotLeader} {
		got := status.Convert(s.refusal(t.Context(), 0, route.InDoubt(last)))
		require.Equal(t, codes.DeadlineExceeded, got.Code())
		require.Empty(t, got.Details())
	}
}

// Whatever passes checkWrite is an update that the leader takes: else it would fail the other
// requests that share it.
func FuzzWrite(f *testing.F) {
	seed, err := proto.Marshal(&wire.WriteRequest{
		Puts: []*wire.PutRequest{
			{Key: "/é/", ExpectedVersionId: new(int64(-5)), SessionId: new(int64(-3)), SecondaryIndexes: []*wire.SecondaryIndex{{}}, OpIndex: 1},
			{PartitionKey: new("p"), SequenceKeyDelta: []uint64{1, 0}},
		},
		Deletes: []*wire.DeleteRequest{{Key: "//"}}, DeleteRanges: []*wire.DeleteRangeRequest{{}},
	})
	require.NoError(f, err)
	f.Add(seed)
	f.Fuzz(func(t *testing.T, b []byte) {
		w := write{request: &wire.WriteRequest{}}
		if proto.Unmarshal(b, w.request) != nil || checkWrite(w.request) != nil {
			return
		}
		u := &kv.Update{Steps: append(w.appendSteps(nil), kv.Step{Act: kv.ActBoundary})}
		require.True(t, u.Valid())
		_, err := new(kv.Decoder).Decode(u.AppendTo(nil))
		require.NoError(t, err)
	})
}
