package oxia

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

const testRules = `{"users": {
	"ada": {"grants": [{"role": "writer", "tables": "t", "part": "a*"}]},
	"bob": {"grants": [{"role": "reader", "tables": "t"}]},
	"eve": {"grants": [{"role": "writer", "tables": "other"}]}}}`

// node is the front on a gate of its own, with the namespace t.
type node struct {
	*gatetest.Node
	*Server
	t       *testing.T
	o       gatetest.Options
	listen  func(user string) string
	address string // for other servers

	assigned  atomic.Uint32 // port of the leader that the meta servers name; 0: none
	dropped   atomic.Bool
	metasDown atomic.Bool
	unrouted  atomic.Bool                                    // a second namespace is listed, whose routes cannot be fetched
	intercept *atomic.Pointer[func(send func() error) error] // see gatetest.Links
}

func serve(t *testing.T, o gatetest.Options) *node {
	o.Rules, o.Shards, o.Envs = testRules, max(o.Shards, 1), maps.Collect(maps.All(o.Envs))
	o.Envs[setting.ModelName] = "ordered"
	n := &node{t: t, o: o}
	links := gatetest.NewLinks(t)
	o.Peers, n.intercept = metas{links, n}, &links.Intercept
	n.Node = gatetest.Start(t, o)
	n.Server = New(Options{Gate: n.Gate, Router: n.Router, Inventory: n.Inventory, Clock: n.Clock, Self: "self:1", MaxBytes: 64 << 20, Log: obs.Discard()})
	port := n.Port(n.Mux(), n.Server)
	n.listen = func(user string) string { return n.Listen(port, user) }
	n.address = n.listen(gatetest.Server)
	return n
}

func alone(t *testing.T) (*node, client) {
	t.Parallel()
	n := serve(t, gatetest.Options{})
	return n, n.dial("root")
}

// pair returns a leader, and a server without a replica that forwards to it.
func pair(t *testing.T, o gatetest.Options) (leader, other *node) {
	t.Parallel()
	leader, o.Follows = serve(t, o), true
	other = serve(t, o)
	other.Drain()
	other.SetLeader(leader.address)
	return leader, other
}

// metas plays the meta servers of a node.
type metas struct {
	route.Peers
	n *node
}

var errNoMeta = errors.New("no meta server answers")

func (m metas) Tables() ([]*route.Description, error) {
	switch {
	case m.n.metasDown.Load():
		return nil, errNoMeta
	case m.n.dropped.Load():
		return nil, nil
	}
	settings, err := setting.Parse(m.n.o.Envs)
	all := []*route.Description{{ID: gatetest.Table, Name: gatetest.TableName, PartitionCount: m.n.o.Shards, Settings: settings}}
	if m.n.unrouted.Load() {
		all = append(all, &route.Description{ID: gatetest.Table + 1, Name: unroutedName, PartitionCount: 1, Settings: settings})
	}
	return all, err
}

const unroutedName = "unrouted"

func (m metas) Routes(name string) (route.Routes, error) {
	switch {
	case m.n.metasDown.Load(), name == unroutedName:
		return route.Routes{}, errNoMeta
	case m.n.dropped.Load():
		return route.Routes{}, route.ErrNoTable
	}
	var leader string
	if port := m.n.assigned.Load(); port != 0 {
		leader = fmt.Sprint("127.0.0.1:", port)
	}
	shards := int(m.n.o.Shards)
	return route.Routes{RouteID: gatetest.Table, Leaders: slices.Repeat([]string{leader}, shards), Followers: make([][]string, shards)}, nil
}

// client is a connection whose requests name one shard.
type client struct {
	wire.OxiaClientClient
	t     *testing.T
	ctx   context.Context
	shard int64
}

func (n *node) connect(user string, o ...grpc.DialOption) *grpc.ClientConn {
	cc, err := grpc.NewClient(n.listen(user), append(o, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { cc.Close() })
	return cc
}

func (n *node) dial(user string, o ...grpc.DialOption) client {
	ctx, cancel := context.WithTimeout(context.Background(), 2*gatetest.Patience)
	n.t.Cleanup(cancel)
	return client{wire.NewOxiaClientClient(n.connect(user, o...)), n.t, ctx, 0}.at(0)
}

// dialPython connects as Oxia's client for Python does.
func (n *node) dialPython(user string) client {
	rename := func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, o ...grpc.CallOption) (grpc.ClientStream, error) {
		return open(ctx, d, cc, "/"+olderName+"/"+path.Base(method), o...)
	}
	return n.dial(user, grpc.WithUserAgent("grpc-python/1"), grpc.WithStreamInterceptor(rename))
}

func (c client) at(partition int32) client {
	c.shard = int64(shardOf(gatetest.Table, partition))
	return c
}

func puts(keys ...string) *wire.WriteRequest {
	q := &wire.WriteRequest{}
	for _, k := range keys {
		q.Puts = append(q.Puts, &wire.PutRequest{Key: k, Value: []byte(k)})
	}
	return q
}

func only(p *wire.PutRequest) *wire.WriteRequest {
	return &wire.WriteRequest{Puts: []*wire.PutRequest{p}}
}

func nextOf(sequence string) *wire.WriteRequest {
	return only(&wire.PutRequest{Key: sequence, PartitionKey: &sequence, SequenceKeyDelta: []uint64{1}})
}

func deletes(k string) *wire.WriteRequest {
	return &wire.WriteRequest{Deletes: []*wire.DeleteRequest{{Key: k}}}
}

func deletesRange(from, to string) *wire.WriteRequest {
	return &wire.WriteRequest{DeleteRanges: []*wire.DeleteRangeRequest{{StartInclusive: from, EndExclusive: to}}}
}

func (c client) try(q *wire.WriteRequest) error {
	q.Shard = &c.shard
	_, err := c.Write(c.ctx, q)
	return err
}

func (c client) write(q *wire.WriteRequest) *wire.WriteResponse {
	c.t.Helper()
	q.Shard = &c.shard
	out, err := c.Write(c.ctx, q)
	require.NoError(c.t, err)
	return out
}

func drain[T any](s grpc.ServerStreamingClient[T], err error) (all []*T, _ error) {
	for err == nil {
		var m *T
		if m, err = s.Recv(); err == io.EOF {
			return all, nil
		}
		all = append(all, m)
	}
	return nil, err
}

func errorOf[T any](_ T, err error) error { return err }

func receive[T any](t *testing.T, s interface{ Recv() (*T, error) }) *T {
	t.Helper()
	m, err := s.Recv()
	require.NoError(t, err)
	return m
}

func (c client) tryRead(gets ...*wire.GetRequest) (all []*wire.GetResponse, err error) {
	answers, err := drain(c.Read(c.ctx, &wire.ReadRequest{Shard: &c.shard, Gets: gets}))
	for _, m := range answers {
		all = append(all, m.Gets...)
	}
	return all, err
}

// values has "" for what is not found.
func (c client) values(gets ...*wire.GetRequest) (all []string) {
	c.t.Helper()
	found, err := c.tryRead(gets...)
	require.NoError(c.t, err)
	for _, r := range found {
		all = append(all, string(r.Value))
	}
	return all
}

func gets(keys ...string) (all []*wire.GetRequest) {
	for _, k := range keys {
		all = append(all, &wire.GetRequest{Key: k, IncludeValue: true})
	}
	return all
}

// list requires that a scan finds the same keys.
func (c client) list(b bounds) (keys []string) {
	c.t.Helper()
	listed, err := drain(c.List(c.ctx, &wire.ListRequest{Shard: &c.shard, StartInclusive: b.start, EndExclusive: b.end, EndInclusive: b.inclusive, SecondaryIndexName: b.index}))
	require.NoError(c.t, err)
	for _, m := range listed {
		keys = append(keys, m.Keys...)
	}
	scanned, err := drain(c.RangeScan(c.ctx, &wire.RangeScanRequest{Shard: &c.shard, StartInclusive: b.start, EndExclusive: b.end, EndInclusive: b.inclusive, SecondaryIndexName: b.index}))
	require.NoError(c.t, err)
	var same []string
	for _, m := range scanned {
		for _, r := range m.Records {
			same = append(same, r.GetKey())
		}
	}
	require.Equal(c.t, keys, same)
	return keys
}

// infoOf is what clients decide by whether to try again; nil: they do not.
func infoOf(err error) *errdetails.ErrorInfo {
	for _, d := range status.Convert(err).Details() {
		return d.(*errdetails.ErrorInfo)
	}
	return nil
}
