package trust

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	front "github.com/arionkv/arion/front/aerospike"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv/bins"
)

func onTable(r acl.Rights) needs.Need { return needs.Need{Scope: needs.OnTable, Want: r} }

// loggedIn is needed by calls that show each user only what he may know of.
const loggedIn needs.Scope = 255

// frontCalls is what the calls of the other protocols need, for the table in docs/reference/security.md.
var frontCalls = map[needs.Need]map[string]string{
	onTable(0): {"Oxia": "GetShardAssignments", "Thrift": "get_scanner get_unordered_scanners"},
	onTable(acl.Read): {
		"Oxia":      "GetNotifications GetSequenceUpdates KeepAlive List RangeScan Read",
		"Aerospike": "aggregate batch get query scan",
		"Thrift":    "count_sort_keys exists get multi_get multi_get_range scan ttl",
	},
	onTable(acl.Write): {
		"Oxia":      "CloseSession CreateSession Write WriteStream",
		"Aerospike": "delete put", "Aerospike info": "truncate truncate-namespace",
		"Thrift": "multi_put multi_remove put remove",
	},
	onTable(acl.Read | acl.Write): {"Aerospike": "background function operate", "Thrift": "check_and_set increment"},

	onTable(acl.Metadata | acl.Read):             {"Aerospike info": "xdr-set-filter"},
	onTable(acl.Metadata):                        {"Aerospike info": "config-set set-config sindex-create sindex-delete"},
	{Scope: needs.OnCluster, Want: acl.Grant}:    {"Aerospike": "admin", "Aerospike info": "arion-rules"},
	{Scope: needs.OnCluster, Want: acl.Metadata}: {"Aerospike info": "udf-put udf-remove"},
	{Scope: needs.ForAll}:                        {"Aerospike info": "build status"},
	{Scope: needs.ForNodes}: {
		"Aerospike info": "arion-deputy arion-job arion-led arion-plan arion-refresh arion-replicas arion-smallest",
	},
	{Scope: loggedIn}: {"Aerospike info": `cluster-name edition features namespace namespaces node partition-generation partitions
		peers-clear-alt peers-clear-std peers-generation peers-tls-alt peers-tls-std query-abort query-abort-all query-show rack-ids racks release replicas
		roster service service-clear-alt service-clear-std service-tls-alt service-tls-std sindex sindex-exists sindex-list sindex-stat
		statistics udf-get udf-list user-agent-set version
		arion-pin-table arion-udf-hash cluster-stable feature-key get-config rebalance-generation services sets
		alumni-clear-alt alumni-clear-std alumni-tls-alt alumni-tls-std best-practices build_arch build_ee_sha build_os build_sha build_time
		config-get connection endpoints get-stats health-outliers help histogram latencies log logs name objects partition-info replicas-all
		replicas-master services-alternate services-alumni truncate-namespace-undo truncate-undo udf-clear-cache user-agents xdr-get-filter
		digests mcast mesh quiesce quiesce-undo recluster`},
}

// expect holds what happened to a user, who has the built-in role of his name, against frontCalls.
func expect(t *testing.T, user, protocol, call string, refused bool, answer any) {
	t.Helper()
	for need, calls := range frontCalls {
		if slices.Contains(strings.Fields(calls[protocol]), call) {
			rights := acl.BuiltIn[user]
			may := user == "node" || need.Scope == needs.ForAll || need.Scope == loggedIn && user != acl.Anonymous ||
				need.Scope != needs.ForNodes && rights != 0 && rights&need.Want == need.Want
			if may == refused {
				t.Errorf("%s %s by %s: allowed should be %v, the answer is %v", protocol, call, user, may, answer)
			}
			return
		}
	}
	t.Errorf("%s %s is in no table: enter it in frontCalls", protocol, call)
}

// TestEveryCallOfTheFronts is TestEveryCall for Oxia, Aerospike and plain Thrift.
func TestEveryCallOfTheFronts(t *testing.T) {
	w := newWorld(t, 1)
	users, grants := []string{acl.Anonymous, "nobody", "node"}, []acl.Change(nil)
	for role := range acl.BuiltIn {
		users, grants = append(users, role), append(grants, grant(role, role, "*", ""))
	}
	w.apply(t, grants...)
	_, err := w.root.Table("default").Ordered().Append(t.Context(), "seq", nil, []uint64{1})
	require.NoError(t, err)
	for _, user := range users {
		w.walkOxia(t, user)
		w.walkAerospike(t, user)
		w.walkThrift(t, user)
	}
}

func (w *world) walkOxia(t *testing.T, user string) {
	cc, shard := w.grpc(t, w.Replicas()[0], user), w.shard()
	write := &oxia.WriteRequest{Shard: shard, Puts: []*oxia.PutRequest{{Key: "k"}}}
	requests := map[string]any{
		"Write": write, "WriteStream": write,
		"GetShardAssignments": &oxia.ShardAssignmentsRequest{},
		"Read":                &oxia.ReadRequest{Shard: shard, Gets: []*oxia.GetRequest{{Key: "k"}}},
		"List":                &oxia.ListRequest{Shard: shard},
		"RangeScan":           &oxia.RangeScanRequest{Shard: shard},
		"GetNotifications":    &oxia.NotificationsRequest{Shard: *shard},
		"GetSequenceUpdates":  &oxia.GetSequenceUpdatesRequest{Shard: *shard, Key: "seq"},
		"CreateSession":       &oxia.CreateSessionRequest{Shard: *shard, SessionTimeoutMs: 60_000},
		"KeepAlive":           &oxia.SessionHeartbeat{Shard: *shard, SessionId: 999},
		"CloseSession":        &oxia.CloseSessionRequest{Shard: *shard, SessionId: 999},
	}
	desc := oxia.OxiaClient_ServiceDesc
	require.Len(t, requests, len(desc.Methods)+len(desc.Streams), "a call is not tried")
	ctx := metadata.AppendToOutgoingContext(as(t, ""), "namespace", "default", "shard-id", fmt.Sprint(*shard))
	for _, service := range []string{desc.ServiceName, "io.streamnative.oxia.proto.OxiaClient"} {
		for name, q := range requests {
			stream, err := cc.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, "/"+service+"/"+name)
			require.NoError(t, err)
			require.NoError(t, stream.SendMsg(q))
			got := status.Code(stream.RecvMsg(new(emptypb.Empty)))
			require.Contains(t, []codes.Code{codes.OK, codes.NotFound, codes.PermissionDenied, codes.Unauthenticated}, got, "%s by %s", name, user)
			expect(t, user, "Oxia", name, got != codes.OK && got != codes.NotFound, got)
		}
	}
}

func (w *world) walkAerospike(t *testing.T, user string) {
	c := w.aerospike(t, w.Replicas()[0], user)
	for _, name := range front.Questions() {
		answer := c.Ask(name + ":namespace=test;indexname=i;bin=n;type=numeric")
		expect(t, user, "Aerospike info", name, strings.HasPrefix(answer, "ERROR:80") || strings.HasPrefix(answer, "ERROR:81"), answer)
	}
	for command := uint8(1); command < aerospike.AdminLogin; command++ {
		if _, listed := acl.BuiltIn[user]; command == aerospike.AdminChangePassword && (user == "admin" || !listed) {
			continue // would wait for the check of a wrong password; TestAerospikeLogin has a right one
		}
		fields := aerospike.AppendField(aerospike.AppendField(nil, aerospike.AdminUser, []byte("no such")), aerospike.AdminRole, []byte("no such"))
		result := c.Admin(command, fields).Result
		expect(t, user, "Aerospike", "admin", result == aerospike.RoleViolation, result)
	}
	namespace := aerospike.AppendField(nil, aerospike.FieldNamespace, []byte("test"))
	with := func(kind aerospike.FieldType, value []byte) [][]byte {
		return [][]byte{namespace, aerospike.AppendField(nil, kind, value)}
	}
	record := with(aerospike.FieldDigest, digest(1))
	function := [][]byte{aerospike.AppendField(nil, aerospike.FieldModule, []byte("m")), aerospike.AppendField(nil, aerospike.FieldFunction, []byte("f"))}
	put := aerospike.AppendOp(nil, bins.OpWrite, bins.ParticleInteger, "n", make([]byte, 8))
	const read, write = aerospike.Info1Read, aerospike.Info2Write
	// One row: count, flags, index, digest, kind of row, three infos, one field, no operation.
	rows := slices.Concat([]byte{0, 0, 0, 1, 0, 0, 0, 0, 0}, digest(1), []byte{2, read, 0, 0, 0, 1, 0, 0}, namespace)
	for name, q := range map[string]struct {
		info1, info2 byte
		fields, ops  [][]byte
	}{
		"get":        {read, 0, record, nil},
		"put":        {0, write, record, [][]byte{put}},
		"delete":     {0, write | aerospike.Info2Delete, record, nil},
		"operate":    {read, write, record, [][]byte{put, aerospike.AppendOp(nil, bins.OpRead, 0, "n", nil)}},
		"batch":      {read | aerospike.Info1Batch, 0, with(aerospike.FieldBatch, rows)[1:], nil},
		"function":   {0, write, slices.Concat(record, function), nil},
		"aggregate":  {read, 0, slices.Concat(with(aerospike.FieldPartitions, []byte{0, 0}), function), nil},
		"scan":       {read, 0, with(aerospike.FieldPartitions, []byte{0, 0}), nil},
		"query":      {read, 0, with(aerospike.FieldIndexRange, []byte{1}), nil},
		"background": {0, write, with(aerospike.FieldQueryID, make([]byte, 8)), [][]byte{put}},
	} {
		m := aerospike.Message{Info1: q.info1, Info2: q.info2, FieldCount: uint16(len(q.fields)), OpCount: uint16(len(q.ops))}
		result := c.Call(m, slices.Concat(q.fields...), slices.Concat(q.ops...))[0].Result
		expect(t, user, "Aerospike", name, result == aerospike.RoleViolation, result)
	}
}
