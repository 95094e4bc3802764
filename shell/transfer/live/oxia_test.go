package live

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

// oxiaSource is the server of one shard. Its keys have no slashes, so that both orders agree.
type oxiaSource struct {
	wire.UnimplementedOxiaClientServer
	assignment *wire.NamespaceShardsAssignment
	onFollow   func(ctx context.Context)       // runs before changes are sent
	onCall     func(ctx context.Context) error // runs before each call, which fails with its error
	index      map[string][]string             // primary keys by secondary key, of the pandas index "i"

	positions atomic.Int64 // how often it will still tell its position

	mu      sync.Mutex
	records map[string]*wire.GetResponse
	log     []*wire.NotificationEntry // offset i+1 at i
}

// startOxiaCopy prepares a copy of a source with these keys, whose values are "old".
func startOxiaCopy(t *testing.T, keys ...string) (*oxiaSource, *Oxia) {
	sources, _, o := startShardedCopy(t, 1, 1)
	for _, k := range keys {
		sources[0].put(k, "old")
	}
	return sources[0], o
}

// startShardedCopy prepares a copy of an empty namespace whose shards have a server each.
func startShardedCopy(t *testing.T, shards, partitions int) (sources []*oxiaSource, target *fakekv.Cluster, o *Oxia) {
	namespace, width := new(wire.NamespaceShardsAssignment), 1<<32/int64(shards)
	var listeners []net.Listener
	for i := range int64(shards) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		listeners = append(listeners, l)
		hashes := &wire.Int32HashRange{MinHashInclusive: uint32(i * width), MaxHashInclusive: uint32((i+1)*width - 1)}
		namespace.Assignments = append(namespace.Assignments, &wire.ShardAssignment{
			Shard: i, Leader: l.Addr().String(), ShardBoundaries: &wire.ShardAssignment_Int32HashRange{Int32HashRange: hashes},
		})
	}
	for _, l := range listeners {
		sources = append(sources, serveOxia(t, l, namespace))
	}
	target = fakekv.Start(t, fakekv.Options{Nodes: 1})
	target.OrderedPartitions("to", partitions)
	c, err := client.Open(t.Context(), target.Metas(), client.WithTimeouts(client.Timeouts{Read: time.Minute, Write: time.Minute, Scan: time.Minute, Meta: time.Minute}))
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return sources, target, &Oxia{From: listeners[0].Addr().String(), Namespace: "default", To: c.Table("to").Ordered(), Count: partitions,
		State: OxiaState{}, Copied: func(int) {}, Keep: func(OxiaState) error { return nil }}
}

func serveOxia(t *testing.T, l net.Listener, namespace *wire.NamespaceShardsAssignment) *oxiaSource {
	s := &oxiaSource{assignment: namespace, records: map[string]*wire.GetResponse{},
		onFollow: func(context.Context) {}, onCall: func(context.Context) error { return nil }}
	s.positions.Store(100)
	server := grpc.NewServer(grpc.StreamInterceptor(func(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		if err := s.onCall(stream.Context()); err != nil {
			return err
		}
		return handle(srv, stream)
	}))
	wire.RegisterOxiaClientServer(server, s)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	return s
}

func (s *oxiaSource) delete(k string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, &wire.NotificationEntry{Key: &k, Value: &wire.Notification{Type: wire.NotificationType_KEY_DELETED}})
	delete(s.records, k)
}

// nextInIndex answers a get with the comparison CEILING or HIGHER.
func (s *oxiaSource) nextInIndex(q *wire.GetRequest) *wire.GetResponse {
	for _, k := range slices.Sorted(maps.Keys(s.index)) {
		if q.GetSecondaryIndexName() == "i" && (k > q.Key || k == q.Key && q.ComparisonType == wire.KeyComparisonType_CEILING) {
			return &wire.GetResponse{SecondaryIndexKey: &k}
		}
	}
	return &wire.GetResponse{Status: wire.Status_KEY_NOT_FOUND}
}

// List answers from the index, with a page for each key.
func (s *oxiaSource) List(q *wire.ListRequest, out grpc.ServerStreamingServer[wire.ListResponse]) (err error) {
	for _, k := range slices.Sorted(maps.Keys(s.index)) {
		for page := range slices.Chunk(s.index[k], 1) {
			if q.StartInclusive <= k && k < q.EndExclusive && err == nil {
				err = out.Send(&wire.ListResponse{Keys: page})
			}
		}
	}
	return err
}

func (s *oxiaSource) put(k, value string) *wire.GetResponse {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, &wire.NotificationEntry{Key: &k})
	s.records[k] = &wire.GetResponse{Key: &k, Value: []byte(value), Version: &wire.Version{VersionId: int64(len(s.log))}}
	return s.records[k]
}

func (s *oxiaSource) deleteRange(from, to string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, &wire.NotificationEntry{Key: &from, Value: &wire.Notification{Type: wire.NotificationType_KEY_RANGE_DELETED, KeyRangeLast: &to}})
	maps.DeleteFunc(s.records, func(k string, _ *wire.GetResponse) bool { return from <= k && k < to })
}

func (s *oxiaSource) snapshot() (map[string]*wire.GetResponse, []*wire.NotificationEntry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.records), s.log
}

func (s *oxiaSource) GetShardAssignments(_ *wire.ShardAssignmentsRequest, out grpc.ServerStreamingServer[wire.ShardAssignments]) error {
	return out.Send(&wire.ShardAssignments{Namespaces: map[string]*wire.NamespaceShardsAssignment{"default": s.assignment}})
}

func (s *oxiaSource) RangeScan(q *wire.RangeScanRequest, out grpc.ServerStreamingServer[wire.RangeScanResponse]) (err error) {
	records, _ := s.snapshot()
	for _, k := range slices.Sorted(maps.Keys(records)) {
		if k >= q.StartInclusive && err == nil {
			err = out.Send(&wire.RangeScanResponse{Records: []*wire.GetResponse{records[k]}})
		}
	}
	return err
}

func (s *oxiaSource) Read(q *wire.ReadRequest, out grpc.ServerStreamingServer[wire.ReadResponse]) error {
	if q.Gets[0].SecondaryIndexName != nil {
		return out.Send(&wire.ReadResponse{Gets: []*wire.GetResponse{s.nextInIndex(q.Gets[0])}})
	}
	records, _ := s.snapshot()
	return out.Send(&wire.ReadResponse{Gets: []*wire.GetResponse{cmp.Or(records[q.Gets[0].Key], &wire.GetResponse{Status: wire.Status_KEY_NOT_FOUND})}})
}

// GetNotifications ends the stream behind the last change, which a follower sees as io.EOF.
func (s *oxiaSource) GetNotifications(q *wire.NotificationsRequest, out grpc.ServerStreamingServer[wire.NotificationBatch]) (err error) {
	_, log := s.snapshot()
	if q.StartOffsetExclusive == nil {
		if s.positions.Add(-1) < 0 {
			return io.ErrNoProgress
		}
		return out.Send(&wire.NotificationBatch{Offset: int64(len(log))})
	}
	s.onFollow(out.Context())
	for i := *q.StartOffsetExclusive; i < int64(len(log)) && err == nil; i++ {
		err = out.Send(&wire.NotificationBatch{Offset: i + 1, Notifications: log[i : i+1]})
	}
	return err
}

func copiedRecords(t *testing.T, o *Oxia) (all []string) {
	for r, err := range o.To.Scan(t.Context(), "", "") {
		require.NoError(t, err)
		all = append(all, r.Key+"="+string(r.Value))
	}
	return all
}

// The copy stops at each point where it keeps its state, the source changes on both sides of that, and it goes on.
func TestOxiaCopyResumes(t *testing.T) {
	for stop := range 5 {
		source, first := startOxiaCopy(t, "a", "c", "d", "f")
		second := &Oxia{From: first.From, Namespace: first.Namespace, To: first.To, Count: 1, Copied: first.Copied, Keep: first.Keep}
		var kept []byte
		first.Keep = func(state OxiaState) (err error) {
			if kept, err = json.Marshal(state); stop == 0 {
				return io.ErrClosedPipe
			}
			stop--
			return err
		}
		require.ErrorIs(t, first.Run(t.Context(), false), io.ErrClosedPipe)
		source.put("a", "new")
		source.put("b", "gone")
		source.deleteRange("b", "f")
		source.put("d", "again")

		require.NoError(t, json.Unmarshal(kept, &second.State))
		require.ErrorIs(t, second.Run(t.Context(), true), io.EOF)
		require.Equal(t, []string{"a=new", "d=again", "f=old"}, copiedRecords(t, second), "from %s", kept)
	}
}

func TestOxiaCopyKeepsVersionsAndOwners(t *testing.T) {
	source, o := startOxiaCopy(t)
	for _, k := range []string{"a", "b"} {
		source.put(k, "v").Version = &wire.Version{VersionId: 70, ModificationsCount: 3, SessionId: new(int64(0)), ClientIdentity: new("broker")}
	}
	require.NoError(t, o.Run(t.Context(), false))
	r, err := o.To.Get(t.Context(), "b")
	require.NoError(t, err)
	require.Equal(t, []any{int64(70), int64(3), true, "broker"}, []any{r.Version, r.Modifications, r.Ephemeral, r.Identity})
	require.Len(t, maps.Collect(o.To.Sessions(t.Context())), 1)
}

func TestInterruptedOxiaCopyIsNotComplete(t *testing.T) {
	source, o := startOxiaCopy(t, "a")
	ctx, interrupt := context.WithCancel(t.Context())
	source.onFollow = func(stream context.Context) { interrupt(); <-stream.Done() }
	o.Copied = func(int) { source.put("late", "v") }
	require.Error(t, o.Run(ctx, false))
}

func TestSilenceEndsAnOxiaCopyOnlyIfTheSourceAnswers(t *testing.T) {
	skip.IfShort(t)
	for positions, complete := range map[int64]bool{2: false, 3: true} {
		source, o := startOxiaCopy(t, "a")
		source.onFollow = func(stream context.Context) { <-stream.Done() }
		o.Copied = func(int) { source.put("late", "v") }
		source.positions.Store(positions) // two are asked for before the silence
		require.Equal(t, complete, o.Run(t.Context(), false) == nil)
	}
}

func TestOxiaSourcesThatDoNotFit(t *testing.T) {
	for want, spoil := range map[string]func(*oxiaSource, *Oxia){
		"no shards":          func(_ *oxiaSource, o *Oxia) { o.Namespace = "other" },
		"as many partitions": func(_ *oxiaSource, o *Oxia) { o.Count = 2 },
		"natural order":      func(s *oxiaSource, _ *Oxia) { s.assignment.KeySorting = wire.KeySorting_KEY_SORTING_NATURAL },
		"hierarchical order": func(s *oxiaSource, o *Oxia) {
			s.assignment.KeySorting, o.Natural = wire.KeySorting_KEY_SORTING_HIERARCHICAL, true
		},
		"no version": func(s *oxiaSource, _ *Oxia) { s.put("a", "v").Version = nil },
	} {
		source, o := startOxiaCopy(t, "a")
		spoil(source, o)
		require.ErrorContains(t, o.Run(t.Context(), false), want)
		require.Empty(t, copiedRecords(t, o))
	}
}

// Starting over would give the same table, but a copy that is interrupted often would never end.
func TestResumedOxiaCopyRepeatsAtMostOneRecord(t *testing.T) {
	_, o := startOxiaCopy(t, "a", "b", "c", "d")
	copied := 0
	o.Copied = func(n int) { copied += n }
	o.Keep = func(OxiaState) error {
		if copied == 3 {
			return io.ErrClosedPipe
		}
		return nil
	}
	require.ErrorIs(t, o.Run(t.Context(), false), io.ErrClosedPipe)

	require.NoError(t, o.Run(t.Context(), false))
	require.Equal(t, 5, copied, "c is copied again, then d")

	require.NoError(t, o.Run(t.Context(), false))
	require.Equal(t, 5, copied, "a finished scan is not repeated")
}
