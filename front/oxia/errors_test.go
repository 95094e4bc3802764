package oxia

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/test/gatetest"
)

// Clients compare these texts, so they are spelled out.
func TestWhatClientsAreToldOfEachRefusal(t *testing.T) {
	n, _ := alone(t)
	n.SetLeader("leader:1")
	ctx := context.WithValue(t.Context(), asker{}, gatetest.User("bob"))
	for class, want := range map[error]struct {
		code   codes.Code
		reason string // none: the client does not try again
	}{
		kv.ErrNotLeader: {codes.Aborted, "NODE_IS_NOT_LEADER"},
		kv.ErrUnknown:   {codes.Aborted, "NODE_IS_NOT_LEADER"},
		kv.ErrForeign:   {codes.Aborted, "NODE_IS_NOT_LEADER"},
		kv.ErrBusy:      {codes.Unavailable, "RESOURCE_UNAVAILABLE"},
		kv.ErrTimeout:   {codes.DeadlineExceeded, ""},
		kv.ErrDenied:    {codes.PermissionDenied, ""},
		kv.ErrForbidden: {codes.PermissionDenied, ""},
		kv.ErrNoSpace:   {codes.ResourceExhausted, ""},
		kv.ErrTooLarge:  {codes.InvalidArgument, ""},
		kv.ErrInvalid:   {codes.InvalidArgument, ""},
		io.EOF:          {codes.Unknown, ""},
	} {
		err := n.service.refusal(ctx, shardOf(gatetest.Table, 0), fmt.Errorf("wrapped: %w", class))
		require.Equal(t, want.code, status.Code(err), class)
		require.Equal(t, want.reason, infoOf(err).GetReason(), class)
		require.Equal(t, want.reason != "", infoOf(err).GetDomain() == "oxia.io", class)
		if want.code == codes.Aborted {
			require.Equal(t, map[string]string{"shard": "65536", "leader": "leader:1"}, infoOf(err).Metadata)
		}
	}
	whole := n.service.refusal(ctx, shardOf(gatetest.Table, wholePartition), kv.ErrNotLeader)
	require.NotContains(t, infoOf(whole).Metadata, "leader", "a whole namespace has none")
}

// "Not found" would let a client take a lock that another one holds.
func TestFailingDiskIsNeverTakenForAnEmptyOne(t *testing.T) {
	faults := new(faulty.Plan)
	leader, other := pair(t, gatetest.Options{Faults: faults})
	root := leader.dial("root")
	root.write(puts("k"))
	id := root.session()
	for _, op := range []faulty.Op{faulty.Get, faulty.MultiGet, faulty.NewIter} {
		faults.Add(faulty.Fault{Op: op, Err: errors.New("input/output error")})
	}
	for _, c := range []client{root, other.dial("root"), root.at(wholePartition)} {
		for call, err := range map[string]error{
			"get":       errorOf(c.tryRead(gets("k")...)),
			"gets":      errorOf(c.tryRead(gets("k", "l")...)),
			"nearest":   errorOf(c.tryRead(&wire.GetRequest{ComparisonType: wire.KeyComparisonType_CEILING})),
			"by index":  errorOf(c.tryRead(&wire.GetRequest{SecondaryIndexName: new("x")})),
			"list":      errorOf(drain(c.List(c.ctx, &wire.ListRequest{Shard: &c.shard}))),
			"position":  errorOf(drain(c.GetNotifications(c.ctx, &wire.NotificationsRequest{Shard: c.shard}))),
			"changes":   errorOf(c.subscribe(new(int64(-1))).Recv()),
			"sequence":  errorOf(c.sequence("q").Recv()),
			"heartbeat": c.beat(id),
		} {
			require.Equal(t, codes.Internal, status.Code(err), "%s: %v", call, err)
		}
	}
	faults.Clear()
	require.Equal(t, []string{"k"}, root.list(bounds{}))
}
