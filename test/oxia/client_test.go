package oxia

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

func connect(t *testing.T, c *cluster.Cluster) *client.Ordered {
	return c.Connect().Table("default").Ordered()
}

// text is what a scan gives.
func text(t *testing.T, scan func(func(client.OrderedRecord, error) bool)) string {
	var out []string
	for r, err := range scan {
		require.NoError(t, err)
		out = append(out, r.Key+"="+string(r.Value))
	}
	return strings.Join(out, " ")
}

// TestOrderedClient: Arion's own client can do with ordered tables what Oxia's can, on any
// number of partitions.
func TestOrderedClient(t *testing.T) {
	c := start(t, 1, 4)
	o, ctx := connect(t, c), bounded(t)
	first, err := o.Put(ctx, "/jobs/1", []byte("waits"), client.IfNew, client.Under("by state", "waits"))
	require.NoError(t, err)
	_, err = o.Put(ctx, "/jobs/1", nil, client.IfNew)
	require.ErrorIs(t, err, client.ErrVersion)
	second, err := o.Put(ctx, "/jobs/1", []byte("runs"), client.IfVersion(first), client.Under("by state", "runs"))
	require.NoError(t, err)
	r, err := o.Get(ctx, "/jobs/1")
	require.NoError(t, err)
	require.Equal(t, second, r.Version)
	require.Equal(t, int64(1), r.Modifications)
	require.Equal(t, []client.IndexEntry{{Index: "by state", Key: "runs"}}, r.Indexes)
	for i := range 20 {
		_, err := o.Put(ctx, fmt.Sprintf("/n/%02d", i), []byte("v"), client.Under("backwards", fmt.Sprintf("%02d", 20-i)))
		require.NoError(t, err)
	}
	require.Equal(t, "/n/00=v /n/01=v /n/02=v", text(t, o.Scan(ctx, "/n/", "/n/03")))
	require.Equal(t, "/n/19=v /n/18=v", text(t, o.Index("backwards").Scan(ctx, "", "03")))
	last, err := o.Last(ctx, "/n/15")
	require.NoError(t, err)
	require.Equal(t, "/n/14", last.Key)
	require.NoError(t, o.DeleteRange(ctx, "/n/01", "/n//"))
	require.Equal(t, "/n/00=v", text(t, o.Scan(ctx, "/n/", "/n//")))
	for i := range 3 {
		k, err := o.Append(ctx, "/events", nil, nil)
		require.NoError(t, err)
		require.Equal(t, fmt.Sprintf("/events-%020d", i+1), k)
	}
	require.ErrorIs(t, o.Delete(ctx, "/jobs/1", client.IfVersion(first)), client.ErrVersion)
	require.NoError(t, o.Delete(ctx, "/jobs/1"))
	_, err = o.Get(ctx, "/jobs/1")
	require.ErrorIs(t, err, client.ErrNotFound)
}

// TestLocks: one session at a time has a lock, and it is free when that ends.
func TestLocks(t *testing.T) { cluster.Virtual(t, cluster.Options{Replicas: 1}, testLocks) }

func testLocks(t *testing.T, c *cluster.Cluster) {
	createNamespace(t, c, 1, "hierarchical")
	o, ctx := connect(t, c), bounded(t)
	a, err := o.Session("a", 2*time.Second)
	require.NoError(t, err)
	b, err := o.Session("b", 2*time.Second)
	require.NoError(t, err)
	election := o.Election("/leader")
	lead, err := election.Campaign(ctx, a, []byte("host a"))
	require.NoError(t, err)
	short, cancel := context.WithTimeout(ctx, 3*time.Second) // longer than the session can be silent
	_, err = election.Campaign(short, b, nil)
	cancel()
	require.ErrorIs(t, err, context.DeadlineExceeded)
	leader, err := election.Leader(ctx)
	require.NoError(t, err)
	require.Equal(t, "a", leader.Identity)
	require.NoError(t, a.Close(ctx))
	<-lead.Lost()
	next, err := election.Campaign(ctx, b, nil)
	require.NoError(t, err)
	require.Greater(t, next.Version, lead.Version)
	require.NoError(t, next.Unlock(ctx))
	_, err = election.Leader(ctx)
	require.ErrorIs(t, err, client.ErrNotFound)
	_, err = o.Put(ctx, "k", nil, client.OwnedBy(a))
	require.ErrorIs(t, err, client.ErrSessionEnded)
	require.NoError(t, b.Close(ctx))
}

// TestNewerFields: newer clients say in which order they want the operations of a request,
// and that the end of a range belongs to it.
func TestNewerFields(t *testing.T) {
	c := start(t, 1, 1)
	place := placeOf(t, c, c.Replicas()[0])
	k := wire.NewOxiaClientClient(dial(t, place.Leader))
	last, index := put("b"), "i"
	last.OpIndex, last.SecondaryIndexes = 2, []*wire.SecondaryIndex{{IndexName: index, SecondaryKey: "s"}}
	got, err := k.Write(bounded(t), &wire.WriteRequest{
		Shard: &place.Shard, Puts: []*wire.PutRequest{put("a"), last},
		Deletes: []*wire.DeleteRequest{{Key: "a", OpIndex: 1}, {Key: "b", OpIndex: 1}},
	})
	require.NoError(t, err)
	require.Equal(t, wire.Status_OK, got.Deletes[0].Status)
	require.Equal(t, wire.Status_KEY_NOT_FOUND, got.Deletes[1].Status)
	list := func(q *wire.ListRequest) (keys []string) {
		q.Shard = &place.Shard
		s, err := k.List(bounded(t), q)
		require.NoError(t, err)
		for {
			page, err := s.Recv()
			if err == io.EOF {
				return keys
			}
			require.NoError(t, err)
			require.Equal(t, q.EndInclusive, page.EndInclusive)
			keys = append(keys, page.Keys...)
		}
	}
	require.Empty(t, list(&wire.ListRequest{EndExclusive: "b"}))
	require.Equal(t, []string{"b"}, list(&wire.ListRequest{EndExclusive: "b", EndInclusive: true}))
	require.Empty(t, list(&wire.ListRequest{EndInclusive: true}))
	require.Empty(t, list(&wire.ListRequest{StartInclusive: "s", EndExclusive: "s", SecondaryIndexName: &index}))
	require.Equal(t, []string{"b"}, list(&wire.ListRequest{StartInclusive: "s", EndExclusive: "s", SecondaryIndexName: &index, EndInclusive: true}))
}

// TestNaturalOrder: the client works on a table in the order of bytes without being told.
func TestNaturalOrder(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	o, ctx := connect(t, startInOrder(t, 1, 4, "natural")), bounded(t)
	for _, k := range []string{"b", "ab/x", "a/x/y", "a/z", "/"} {
		_, err := o.Put(ctx, k, nil, client.Under("i", k))
		require.NoError(t, err)
	}
	require.Equal(t, "/= a/x/y= a/z= ab/x= b=", text(t, o.Scan(ctx, "", "")))
	require.Equal(t, "a/x/y= a/z=", text(t, o.Index("i").Scan(ctx, "a/", "a0")))
	require.NoError(t, o.DeleteRange(ctx, "a/", "a0"))
	r, err := o.Nearest(ctx, "ab/x", client.Lower)
	require.NoError(t, err)
	require.Equal(t, "/", r.Key)
	for i := range 2 {
		_, err := o.Append(ctx, "/q/e", nil, nil)
		require.NoError(t, err)
		_, err = o.GetWith(ctx, fmt.Sprintf("/q/e-%020d", i+1), "/q/e")
		require.NoError(t, err)
	}
}
