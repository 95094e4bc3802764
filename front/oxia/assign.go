package oxia

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/arionkv/arion/auth"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

const (
	defaultNamespace = "default"
	// assignmentsPause is how often a change of leaders is looked for.
	assignmentsPause = 200 * time.Millisecond
	// hesitation delays the first message to the Python client, which loses a message that arrives
	// before its constructor has returned.
	hesitation = 20 * time.Millisecond
)

// GetShardAssignments streams the servers of a namespace's shards, initially and after each change.
// Nothing is sent while a partition has no leader.
//
// The Python client stops listening after its second message, and can then no longer be closed. It gets
// that message only if it is stranded without it.
func (s *service) GetShardAssignments(q *wire.ShardAssignmentsRequest, stream grpc.ServerStreamingServer[wire.ShardAssignments]) error {
	name, ctx := cmp.Or(q.Namespace, defaultNamespace), stream.Context()
	who := callerOf(ctx)
	if err := s.gate.Knows(who, name); err != nil {
		s.gate.Guard().Audit(who, auth.Event{Remote: who.Address(), Call: "GetShardAssignments", Table: name, Err: err})
		return s.refusal(ctx, 0, err)
	}
	to := audienceOf(ctx)
	if to.python && !s.pause(ctx, hesitation) {
		return ctx.Err()
	}
	var told assignment
	way := detour{service: s, followers: s.router.OtherHolders}
	defer way.end()
	bound := namesOneServer(strings.Join(metadata.ValueFromIncomingContext(ctx, ":authority"), ""), s.self)
	for maxAge := time.Duration(0); ; maxAge = route.RouteLife {
		n, err := s.present(ctx, name, told.table, maxAge)
		switch {
		case errors.Is(err, errNoNamespace):
			return failure(codes.NotFound, noNamespace, "there is no ordered table "+name+"; `table list` in the shell shows the model of each table, and `table create NAME --model ordered` creates an ordered table", nil)
		case err != nil && told.table == 0:
			return failure(codes.Unavailable, notInitialized, err.Error(), nil)
		case err == nil && !slices.Contains(n.leaders, ""):
			connectionOf(ctx).uses(shardOf(n.table, 0).in(n.generation))
			next := s.assign(n, to)
			if bound {
				way.apply(ctx, n, &next)
			}
			if next.table == told.table && next.generation == told.generation && !s.outdated(ctx, to, told, next) {
				break
			}
			if err := stream.Send(next.message(name)); err != nil {
				return err
			}
			told = next
		}
		select {
		case <-time.After(assignmentsPause):
		case <-way.lost():
			way.abandon()
		case <-ctx.Done():
			return s.ended(ctx)
		case <-s.closing:
			return s.endAssignments(stream, to, told)
		}
	}
}

// endAssignments ends the stream of a server that stops.
//
// Oxia's client for Python would ask again, and the first answer after the restart would be the second
// message that keeps it from closing. One that has other servers to turn to is better off if it stops asking,
// which it does after a message without its namespace.
func (s *service) endAssignments(stream grpc.ServerStreamingServer[wire.ShardAssignments], to audience, told assignment) error {
	ctx := stream.Context()
	alone := told.table == 0 || slices.ContainsFunc(told.servers, func(s servers) bool { return len(s) == 1 })
	if to.sdk && !alone && ctx.Err() == nil {
		if err := stream.Send(&wire.ShardAssignments{}); err != nil {
			return err
		}
	}
	return s.ended(ctx)
}

// present returns a namespace with the leaders that this server knows from raft and gossip, which is
// sooner than the meta servers do, and also while those are down. If the name still belongs to the table
// with the id known, it does not wait for them.
func (s *service) present(ctx context.Context, name string, known int32, maxAge time.Duration) (n namespace, err error) {
	if known != 0 {
		n, err = s.namespaceAt(ctx, shardOf(known, 0))
	}
	if err != nil || n.name != name {
		if n, err = s.namespaceNamed(ctx, name, maxAge); err != nil {
			return n, err
		}
	}
	leaders, others := make([]string, len(n.leaders)), make([][]string, len(n.leaders))
	for i, named := range n.leaders {
		shard := shardOf(n.table, int32(i))
		if leaders[i] = cmp.Or(s.router.ShardAt(n.table, shard.slot()).Leader, named); s.inventory.Leads(n.table, int32(i)) {
			leaders[i] = s.self
		}
		others[i] = slices.DeleteFunc(append([]string{named}, n.others[i]...), func(a string) bool { return a == "" || a == leaders[i] })
		slices.Sort(others[i])
	}
	n.leaders, n.others = leaders, others
	return n, nil
}

// layout is the way in which the partitions of a namespace are shown as shards.
type layout int

const (
	realShards layout = iota
	oneShard          // see wholePartition
	sideShards        // see keyedPartition
)

// assignment is what a client is told of a namespace.
type assignment struct {
	table      int32
	generation int32
	order      setting.KeyOrder
	partitions int32
	layout     layout
	// servers are those of each partition. With a layout other than realShards all calls go to those
	// of the first, and there are no others.
	servers []servers
	inUse   []string // of each of servers, the one that the client is thought to be connected to
}

func (s *service) assign(n namespace, to audience) assignment {
	a := assignment{table: n.table, generation: n.generation, order: n.order, partitions: int32(len(n.leaders))}
	switch {
	case !to.python || a.partitions == 1 || n.python == setting.RealShards:
	case to.sdk:
		a.layout = sideShards
	default:
		a.layout = oneShard
	}
	for i := range n.leaders {
		if i == 0 || a.layout == realShards {
			a.servers, a.inUse = append(a.servers, to.serversOf(n, i)), append(a.inUse, n.leaders[i])
		}
	}
	return a
}

// outdated reports whether a client must be told next. For the Python client it updates told.inUse.
func (s *service) outdated(ctx context.Context, to audience, told, next assignment) bool {
	for i, list := range told.servers {
		switch leader := next.servers[i][0]; {
		case !to.python && !list.covers(next.servers[i]):
			return true
		case to.python && told.inUse[i] != leader:
			if server := s.fallback(ctx, list, told.inUse[i]); server != "" {
				told.inUse[i] = server
			} else if s.anyServes(ctx, next.servers[i]) { // while the whole cluster stops, no message would help
				return true
			}
		}
	}
	return false
}

func (s *service) anyServes(ctx context.Context, list servers) bool {
	return slices.ContainsFunc(list, func(address string) bool { return s.probes.of(ctx, address) == serving })
}

// fallback returns the server of a list with which a client that was connected to inUse goes on by
// itself, or "" if it is stranded.
func (s *service) fallback(ctx context.Context, list servers, inUse string) string {
	switch s.probes.of(ctx, inUse) {
	case serving:
		return inUse
	case gone:
		for _, address := range list {
			if address != inUse && s.probes.of(ctx, address) == serving {
				return address
			}
		}
	case silent:
	}
	return ""
}

// message lists the shards, ordered by hash range.
func (a assignment) message(name string) *wire.ShardAssignments {
	out := &wire.NamespaceShardsAssignment{ShardKeyRouter: wire.ShardKeyRouter_XXHASH3, KeySorting: wire.KeySorting_KEY_SORTING_HIERARCHICAL}
	if a.order == setting.Natural {
		out.KeySorting = wire.KeySorting_KEY_SORTING_NATURAL
	}
	add := func(partition int32, at servers, minHash, maxHash uint32) {
		out.Assignments = append(out.Assignments, &wire.ShardAssignment{
			Shard: int64(shardOf(a.table, partition).in(a.generation)), Leader: at.target(),
			ShardBoundaries: &wire.ShardAssignment_Int32HashRange{Int32HashRange: &wire.Int32HashRange{MinHashInclusive: minHash, MaxHashInclusive: maxHash}},
		})
	}
	switch a.layout {
	case oneShard:
		add(wholePartition, a.servers[0], 0, math.MaxUint32)
	case sideShards:
		for i := range a.partitions {
			add(firstSide+i, a.servers[0], 1, 0)
		}
		add(keyedPartition, a.servers[0], 0, math.MaxUint32)
	case realShards:
		for i := range a.partitions {
			slots := key.PartitionSlots(i, a.partitions)
			add(i, a.servers[i], slots.From<<16, (slots.To-1)<<16|math.MaxUint16)
		}
		slices.SortFunc(out.Assignments, func(a, b *wire.ShardAssignment) int {
			return cmp.Compare(a.GetInt32HashRange().MinHashInclusive, b.GetInt32HashRange().MinHashInclusive)
		})
	}
	return &wire.ShardAssignments{Namespaces: map[string]*wire.NamespaceShardsAssignment{name: out}}
}
