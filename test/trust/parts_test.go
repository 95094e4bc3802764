package trust

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/bins"
)

func TestPartsAndQuotas(t *testing.T) {
	w := newWorld(t, 3)
	w.apply(t, grant("ada", "writer", "temp", "eu:*"), grant("ada", "writer", "test", "carts"), grant("ada", "writer", "default", "/m/*"))
	t.Run("hash keys", w.hashKeys)
	t.Run("sets", w.sets)
	t.Run("transactions and functions", w.transactionsAndFunctions)
	t.Run("keys", w.keys)
	t.Run("quotas", w.quotas)
	t.Run("roles of Aerospike", w.aerospikeRoles)
}

func (w *world) hashKeys(t *testing.T) {
	ctx, all, own := t.Context(), w.root.Table("temp"), w.as(t, "ada").Table("temp")
	us, eu := []byte("us:1"), []byte("eu:1")
	for i := range 9 {
		require.NoError(t, all.Set(ctx, fmt.Append(nil, "us:", i), nil, us))
		require.NoError(t, own.Set(ctx, fmt.Append(nil, "eu:", i), nil, eu))
	}
	second := func(_ any, err error) error { return err }
	for name, call := range map[string]func(k []byte) error{
		"get":    func(k []byte) error { return second(own.Get(ctx, k, nil)) },
		"lookup": func(k []byte) error { return second(own.MultiGet(ctx, k, [][]byte{k}, client.MultiGetOptions{})) },
		"range":  func(k []byte) error { return second(own.MultiGetRange(ctx, k, client.RangeOptions{})) },
		"count":  func(k []byte) error { return second(own.SortKeyCount(ctx, k)) },
		"set":    func(k []byte) error { return own.Set(ctx, k, nil, k) },
		"delete": func(k []byte) error { return own.MultiDel(ctx, k, [][]byte{k}) },
		"transaction": func(k []byte) error {
			return second(own.Transaction().If(k, client.IsPresent(nil)).Then([]byte("eu:2"), client.PutMutation(nil, k, 0)).Commit(ctx))
		},
	} {
		require.NoError(t, call(eu), name)
		require.ErrorIs(t, call(us), client.ErrDenied, name)
	}
	scans, err := own.UnorderedScanners(ctx, 1, client.ScanOptions{PageSize: 2})
	require.NoError(t, err)
	var values [][]byte
	for row, err := range scans[0].Rows(ctx) {
		require.NoError(t, err)
		values = append(values, bytes.Clone(row.Value))
	}
	require.Equal(t, slices.Repeat([][]byte{eu}, 9), values)

	changes, err := own.Changes(as(t, ""), client.ChangesOptions{Copy: true})
	require.NoError(t, err)
	defer changes.Close()
	for seen := 0; seen < 10; {
		c, err := changes.Next()
		require.NoError(t, err)
		if len(c.HashKey) == 0 {
			continue
		}
		require.Equal(t, eu, c.Value)
		if seen++; seen == 9 { // the copy is over
			require.NoError(t, errors.Join(all.Set(ctx, us, nil, us), all.Set(ctx, eu, nil, eu)))
		}
	}
	w.apply(t, acl.Change{Do: acl.DoRevoke, User: "ada", Role: "writer", Tables: "temp", Part: "eu:*"})
	require.ErrorIs(t, own.Set(ctx, eu, nil, eu), client.ErrDenied, "a client that knows its routes")
}

func (w *world) sets(t *testing.T) {
	root := w.aerospike(t, w.Replicas()[0], cert.Root)
	w.until("a record is written", func() bool { return root.Add("test", "cards", digest(1), 1) == aerospike.OK })
	for _, server := range w.Replicas() {
		c := w.aerospike(t, server, "ada")
		w.until("the leader is known", func() bool { return c.Add("test", "carts", digest(2), 1) == aerospike.OK })
		require.Len(t, c.Scan("test", "carts"), 2)
		for _, set := range []string{"cards", ""} {
			require.Equal(t, aerospike.RoleViolation, c.Add("test", set, digest(1), 1))
			_, result := c.Number("test", set, digest(1))
			require.Equal(t, aerospike.RoleViolation, result)
			require.Equal(t, aerospike.RoleViolation, c.Scan("test", set)[0].Result)
			require.Contains(t, c.Ask("truncate:namespace=test;set="+set), "ERROR:81")
		}
		_, result := c.Number("test", "carts", digest(1))
		require.Equal(t, aerospike.Parameter, result, "the digest of a record in another set")
		require.Equal(t, aerospike.Parameter, c.Add("test", "carts", digest(1), 1))
		require.Equal(t, "ok", c.Ask("truncate:namespace=test;set=carts"))
	}
	require.Len(t, root.Scan("test", ""), 2)
}

// Neither leads to a record of another set, by its name or by its digest.
func (w *world) transactionsAndFunctions(t *testing.T) {
	root := w.aerospike(t, w.Replicas()[0], cert.Root)
	w.until("a record is written", func() bool { return root.Add("test", "cards", digest(1), 1) == aerospike.OK })
	open := aerospike.Message{Info2: aerospike.Info2Write, TTL: 120, OpCount: 2}
	open.AddField(aerospike.FieldNamespace, []byte("test"))
	open.AddField(aerospike.FieldSet, []byte(aerospike.MonitorSet))
	open.AddField(aerospike.FieldDigest, aerospike.MonitorDigest(7))
	ops := aerospike.AppendOp(nil, bins.OpWrite, bins.ParticleInteger, aerospike.MonitorBinID, []byte{7: 7})
	appendDigest := append([]byte("\x92\x01\xb5\x04"), digest(1)...)
	ops = aerospike.AppendOp(ops, bins.OpCDTModify, bins.ParticleBytes, aerospike.MonitorBinDigests, appendDigest)
	require.Equal(t, aerospike.OK, root.Call(open, open.Fields, ops)[0].Result)
	read := aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1GetAll}
	read.AddTxn(aerospike.Txn{ID: 7})
	remove := aerospike.Message{Info2: aerospike.Info2Write | aerospike.Info2Delete}
	remove.AddTxn(aerospike.Txn{ID: 7, Deadline: 1 << 31})
	function := aerospike.Message{Info2: aerospike.Info2Write}
	function.AddField(aerospike.FieldModule, []byte("m"))
	function.AddField(aerospike.FieldFunction, []byte("f"))
	for _, server := range w.Replicas() {
		c := w.aerospike(t, server, "ada")
		send := func(m aerospike.Message, set string, digest []byte) uint8 {
			m.AddField(aerospike.FieldNamespace, []byte("test"))
			m.AddField(aerospike.FieldSet, []byte(set))
			m.AddField(aerospike.FieldDigest, digest)
			return c.Call(m, m.Fields, nil)[0].Result
		}
		for name, m := range map[string]aerospike.Message{"read": read, "remove": remove, "function": function} {
			require.Equal(t, aerospike.RoleViolation, send(m, "cards", digest(1)), name)
			require.Equal(t, aerospike.Parameter, send(m, "carts", digest(1)), name)
			require.NotEqual(t, aerospike.Parameter, send(m, "carts", digest(9)), "%s is well formed", name)
		}
		for _, roll := range []byte{aerospike.Info4RollBack, aerospike.Info4RollForward} {
			m := aerospike.Message{Info2: aerospike.Info2Write, Info4: roll}
			require.Equal(t, aerospike.RoleViolation, send(m, aerospike.MonitorSet, aerospike.MonitorDigest(7)))
		}
	}
}

func (w *world) put(t *testing.T, k oxia.OxiaClientClient, keys ...string) codes.Code {
	q := &oxia.WriteRequest{Shard: w.shard()}
	for _, name := range keys {
		q.Puts = append(q.Puts, &oxia.PutRequest{Key: name, SecondaryIndexes: []*oxia.SecondaryIndex{{IndexName: "x", SecondaryKey: "b"}}})
	}
	_, err := k.Write(as(t, ""), q)
	return status.Code(err)
}

func first[T any](stream grpc.ServerStreamingClient[T], err error) (*T, error) {
	if err != nil {
		return nil, err
	}
	return stream.Recv()
}

func (w *world) keys(t *testing.T) {
	root := oxia.NewOxiaClientClient(w.grpc(t, w.Replicas()[0], cert.Root))
	require.Equal(t, codes.OK, w.put(t, root, "/a/1"))
	require.Equal(t, codes.OK, w.put(t, root, "/m/1", "/z/1"))
	for _, server := range w.Replicas() {
		k, ctx := oxia.NewOxiaClientClient(w.grpc(t, server, "ada")), as(t, "")
		require.Equal(t, codes.OK, w.put(t, k, "/m/1"))
		require.Equal(t, codes.PermissionDenied, w.put(t, k, "/m/2", "/z/2"))
		_, err := first(k.Read(ctx, &oxia.ReadRequest{Shard: w.shard(), Gets: []*oxia.GetRequest{{Key: "/z/1"}}}))
		require.Equal(t, codes.PermissionDenied, status.Code(err))
		for other, want := range map[string]codes.Code{"/m/2": codes.OK, "/z/1": codes.PermissionDenied} {
			_, err = first(k.Read(ctx, &oxia.ReadRequest{Shard: w.shard(), Gets: []*oxia.GetRequest{{Key: "/m/1"}, {Key: other}}}))
			require.Equal(t, want, status.Code(err), "each get of a batch is checked")
		}
		floor, err := first(k.Read(ctx, &oxia.ReadRequest{Shard: w.shard(), Gets: []*oxia.GetRequest{{Key: "/z/9", ComparisonType: oxia.KeyComparisonType_FLOOR}}}))
		require.NoError(t, err)
		require.Equal(t, "/m/1", floor.Gets[0].GetKey())
		for _, q := range []*oxia.ListRequest{{Shard: w.shard()}, {Shard: w.shard(), SecondaryIndexName: new("x"), StartInclusive: "a", EndExclusive: "c"}} {
			list, err := first(k.List(ctx, q))
			require.NoError(t, err)
			require.Equal(t, []string{"/m/1"}, list.Keys)
		}
		stream, err := k.GetNotifications(ctx, &oxia.NotificationsRequest{Shard: *w.shard(), StartOffsetExclusive: new(int64(0))})
		told, err := first(stream, err)
		require.NoError(t, err)
		require.Empty(t, told.Notifications)
		told, err = stream.Recv()
		require.NoError(t, err)
		require.Len(t, told.Notifications, 1)
		require.Equal(t, "/m/1", told.Notifications[0].GetKey())
		for owner, want := range map[oxia.OxiaClientClient]codes.Code{k: codes.OK, root: codes.PermissionDenied} {
			session, err := owner.CreateSession(ctx, &oxia.CreateSessionRequest{Shard: *w.shard(), SessionTimeoutMs: 60_000})
			require.NoError(t, err)
			_, err = k.KeepAlive(ctx, &oxia.SessionHeartbeat{Shard: *w.shard(), SessionId: session.SessionId})
			require.Equal(t, want, status.Code(err))
			_, err = k.CloseSession(ctx, &oxia.CloseSessionRequest{Shard: *w.shard(), SessionId: session.SessionId})
			require.Equal(t, want, status.Code(err))
		}
	}
}

// quotas: at one byte a second, the first request uses up about a minute.
func (w *world) quotas(t *testing.T) {
	one := new(uint32(1))
	w.apply(t, acl.Change{Do: acl.DoCreateRole, Role: "slow", Rights: acl.Read | acl.Write, Quota: acl.QuotaChange{Bytes: one}},
		acl.Change{Do: acl.DoCreateRole, Role: "single", Rights: acl.Read | acl.Write, Quota: acl.QuotaChange{Connections: one}},
		grant("slow", "slow", "*", ""), grant("single", "single", "*", ""))
	server := w.Replicas()[0]
	require.Equal(t, aerospike.OK, w.aerospike(t, server, "slow").Add("test", "q", digest(3), 1))
	for _, name := range w.Replicas() {
		require.Equal(t, aerospike.QuotaExceeded, w.aerospike(t, name, "slow").Add("test", "q", digest(3), 1), "the leader's quota counts")
	}
	var gets []string
	for _, name := range w.Replicas() {
		gets = append(gets, outcome(t, dial(t, w.Addr(name), w.issue(t, "slow", false)), frame.RPCGet, w.ids["temp"]))
	}
	require.Contains(t, gets, code.Busy.String(), "the leader has one quota for all protocols")
	holder, second := w.grpc(t, server, "single"), w.aerospike(t, server, "single")
	require.Equal(t, codes.OK, w.put(t, oxia.NewOxiaClientClient(holder), "q"))
	require.Equal(t, codes.ResourceExhausted, w.put(t, oxia.NewOxiaClientClient(w.grpc(t, server, "single")), "q"))
	require.Equal(t, code.Busy.String(), outcome(t, dial(t, w.Addr(server), w.issue(t, "single", false)), frame.RPCGet, w.ids["temp"]))
	require.Equal(t, aerospike.QuotaExceeded, second.Add("test", "q", digest(3), 1))
	require.NoError(t, holder.Close())
	w.until("the slot is free", func() bool { return second.Add("test", "q", digest(3), 1) == aerospike.OK })
}

func (w *world) aerospikeRoles(t *testing.T) {
	field := func(kind aerospike.FieldType, value string) []byte {
		return aerospike.AppendField(nil, kind, []byte(value))
	}
	turn := 0
	do := func(want, command uint8, fields ...[]byte) aerospike.Fields { // clients ask any server
		t.Helper()
		turn++
		a := w.aerospike(t, w.Replicas()[turn%3], cert.Root).Admin(command, slices.Concat(fields...))
		require.Equal(t, want, a.Result)
		return a.Fields
	}
	const writeLogs = "\x01\x0d\x04test\x04logs"
	role, privileges := field(aerospike.AdminRole, "app"), field(aerospike.AdminPrivileges, writeLogs)
	user, roles, password := field(aerospike.AdminUser, "bob"), field(aerospike.AdminRoles, "\x01\x03app"), field(aerospike.AdminPassword, "x")
	do(aerospike.InvalidRole, aerospike.AdminCreateUser, user, password, roles)
	do(aerospike.InvalidUser, aerospike.AdminQueryUsers, user)
	do(aerospike.OK, aerospike.AdminCreateRole, role, privileges)
	do(aerospike.RoleExists, aerospike.AdminCreateRole, role, privileges)
	do(aerospike.InvalidPrivilege, aerospike.AdminGrantPrivileges, role, field(aerospike.AdminPrivileges, "\x01\x07"))
	do(aerospike.InvalidAllowList, aerospike.AdminSetAllowList, role, field(aerospike.AdminAllowList, "home"))
	do(aerospike.OK, aerospike.AdminCreateUser, user, password, roles)
	require.Equal(t, writeLogs, string(do(aerospike.OK, aerospike.AdminQueryRoles, role).Get(aerospike.AdminPrivileges)))
	w.apply(t)
	bob := w.aerospike(t, w.Replicas()[0], "bob")
	require.Equal(t, aerospike.OK, bob.Add("test", "logs", digest(4), 1))
	_, result := bob.Number("test", "logs", digest(4))
	require.Equal(t, aerospike.RoleViolation, result)

	do(aerospike.OK, aerospike.AdminSetAllowList, role, field(aerospike.AdminAllowList, "192.0.2.1"))
	w.apply(t)
	require.Equal(t, aerospike.RoleViolation, bob.Add("test", "logs", digest(4), 1))
	require.Equal(t, aerospike.NotAllowListed, bob.Admin(aerospike.AdminLogin, user).Result)
	do(aerospike.OK, aerospike.AdminDropRole, role)
	require.Equal(t, []byte{0}, do(aerospike.OK, aerospike.AdminQueryUsers, user).Get(aerospike.AdminRoles))
}
