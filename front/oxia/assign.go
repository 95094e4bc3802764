package oxia

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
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
// Nothing is sent while a partition has no leader. An unchanged assignment is never repeated,
// because the Python client stops listening after its second message.
func (s *service) GetShardAssignments(q *wire.ShardAssignmentsRequest, stream grpc.ServerStreamingServer[wire.ShardAssignments]) error {
	name, ctx := cmp.Or(q.Namespace, defaultNamespace), stream.Context()
	if err := s.gate.Knows(callerOf(ctx), name); err != nil {
		return s.refusal(ctx, 0, err)
	}
	to := s.audience(ctx)
	if to.python && !s.pause(ctx, hesitation) {
		return ctx.Err()
	}
	var told namespace
	for maxAge := time.Duration(0); ; maxAge = routeLife {
		n, err := s.routes.byName(ctx, name, maxAge)
		switch {
		case errors.Is(err, errNoNamespace):
			return failure(codes.NotFound, noNamespace, "there is no ordered table "+name+"; `table create "+name+" --model ordered` in the shell makes one", nil)
		case err != nil && told.table == 0:
			return failure(codes.Unavailable, notInitialized, err.Error(), nil)
		case err == nil && !slices.Contains(n.leaders, ""):
			connectionOf(ctx).uses(n.table)
			n.leaders = to.servers(n, told)
			if n.table == told.table && slices.Equal(n.leaders, told.leaders) {
				break
			}
			if err := stream.Send(assignments(name, n, to.python)); err != nil {
				return err
			}
			told = n
		}
		if !s.pause(ctx, assignmentsPause) {
			return s.ended(ctx)
		}
	}
}

// audience describes the limitations of a client that affect which servers it is assigned. They are
// inferred from its user agent and the address that it dialled.
type audience struct {
	self string // this server
	// python listens to two messages only.
	python bool
	// noRetry clients never try again, those for Python and Node.
	noRetry bool
	// bound ones were given the address of this server alone: nobody else will tell them
	// where to go when it dies.
	bound bool
}

func (s *service) audience(ctx context.Context) audience {
	md, _ := metadata.FromIncomingContext(ctx)
	agent := strings.Join(md.Get("user-agent"), " ")
	python := strings.Contains(agent, "grpc-python")
	return audience{
		self: s.routes.self, python: python, noRetry: python || strings.Contains(agent, "grpc-node"),
		bound: namesOneServer(strings.Join(md.Get(":authority"), ""), s.routes.self),
	}
}

// namesOneServer reports whether the address that a client dialled leads to this server alone,
// on whichever of its ports. Other names may be those of a load balancer.
func namesOneServer(authority, self string) bool {
	host, _, _ := net.SplitHostPort(authority) // empty if it is no address
	own, _, _ := net.SplitHostPort(self)
	return host == own || host == "localhost"
}

// servers chooses the address to advertise for each partition; told is the previous assignment.
//
// Normally that is the leader. A client that could not recover from the leader's failure is sent to
// a follower, which forwards its requests and retries across the election. Such a client keeps its
// server where possible, because it may not act on further assignments.
func (a audience) servers(n, told namespace) []string {
	out := slices.Clone(n.leaders)
	for i, leader := range n.leaders {
		if !a.noRetry && !(a.bound && leader == a.self) || len(n.others[i]) == 0 {
			continue
		}
		before := ""
		if n.table == told.table && i < len(told.leaders) {
			before = told.leaders[i]
		}
		switch away := slices.IndexFunc(n.others[i], func(o string) bool { return o != a.self }); {
		case slices.Contains(n.others[i], before) || a.noRetry && before == leader:
			out[i] = before // as long as it lives
		case away >= 0:
			out[i] = n.others[i][away]
		default:
			out[i] = n.others[i][0]
		}
	}
	return out
}

// assignments builds the message for a namespace, ordered by hash range. With asOne, a namespace of
// several partitions is presented as a single shard; see wholePartition.
func assignments(name string, n namespace, asOne bool) *wire.ShardAssignments {
	out := &wire.NamespaceShardsAssignment{ShardKeyRouter: wire.ShardKeyRouter_XXHASH3, KeySorting: wire.KeySorting_KEY_SORTING_HIERARCHICAL}
	if n.order == setting.Natural {
		out.KeySorting = wire.KeySorting_KEY_SORTING_NATURAL
	}
	if asOne && len(n.leaders) > 1 {
		out.Assignments = []*wire.ShardAssignment{{
			Shard: int64(shardOf(n.table, wholePartition)), Leader: n.leaders[0],
			ShardBoundaries: &wire.ShardAssignment_Int32HashRange{Int32HashRange: &wire.Int32HashRange{MaxHashInclusive: math.MaxUint32}},
		}}
		n.leaders = nil
	}
	for i, leader := range n.leaders {
		slots := key.PartitionSlots(int32(i), int32(len(n.leaders)))
		out.Assignments = append(out.Assignments, &wire.ShardAssignment{
			Shard: int64(shardOf(n.table, int32(i))), Leader: leader,
			ShardBoundaries: &wire.ShardAssignment_Int32HashRange{Int32HashRange: &wire.Int32HashRange{
				MinHashInclusive: slots.From << 16, MaxHashInclusive: (slots.To-1)<<16 | math.MaxUint16,
			}},
		})
	}
	slices.SortFunc(out.Assignments, func(a, b *wire.ShardAssignment) int {
		return cmp.Compare(a.GetInt32HashRange().MinHashInclusive, b.GetInt32HashRange().MinHashInclusive)
	})
	return &wire.ShardAssignments{Namespaces: map[string]*wire.NamespaceShardsAssignment{name: out}}
}
