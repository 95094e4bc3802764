package system

// This file tries every call and command that deletes with arguments that are absent, empty, zero
// or misspelt. None of these may mean "all". Those of Aerospike and of backups are tried with them.

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/documents"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/oxia"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// store is a cluster with something of every kind that can be deleted.
type store struct {
	*cluster.Cluster
	t       *testing.T
	client  *client.Client
	admin   *admin.Admin
	records *client.Table
	ordered *client.Ordered
	ids     map[string]int32
}

var hashKey = []byte("h")

func fillStore(t *testing.T) *store {
	s := &store{Cluster: cluster.Start(t, cluster.Options{Replicas: 1}), t: t, ids: map[string]int32{}}
	s.client = cluster.Connect(t, s.Metas())
	s.admin, s.records, s.ordered = admin.New(s.client), s.client.Table("records"), s.client.Table("ordered").Ordered()
	paused := setting.DuplicationsText([]setting.Duplication{{ID: 1, Metas: s.Metas(), Table: "copy", Paused: true}})
	for name, envs := range map[string]map[string]string{
		"records": {setting.PrimaryKey: "a", setting.KeepChanges: "60", setting.DuplicateTo: paused},
		"ordered": {setting.ModelName: "ordered"},
	} {
		envs[setting.Shards] = "1"
		id, err := s.admin.CreateTable(t.Context(), name, admin.CreateOptions{Partitions: 2, Replicas: 1, Envs: envs})
		require.NoError(t, err)
		s.ids[name] = id
	}
	for _, k := range []string{"a", "b", "c"} {
		require.NoError(t, s.records.Set(t.Context(), hashKey, []byte(k), []byte("v")))
		_, err := s.ordered.Put(t.Context(), k, []byte("v"))
		require.NoError(t, err)
	}
	require.NoError(t, s.shell("grant ada reader records; token create ada; role set own read"))
	return s
}

func (s *store) shell(script string) error {
	cmd := exec.CommandContext(s.t.Context(), cluster.Binary(s.t), "shell", "--meta", s.MetaList(), "--yes", "--table", "records", "-e", script)
	cmd.Env = append(cmd.Environ(), "HOME="+s.t.TempDir())
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// contents is all that there is to lose.
func (s *store) contents() string {
	ctx, all := s.t.Context(), new(strings.Builder)
	note := func(v any, err error) {
		require.NoError(s.t, err)
		fmt.Fprintf(all, "%v\n", v)
	}
	for _, k := range []string{"a", "b", "c"} {
		note(s.records.Get(ctx, hashKey, []byte(k)))
		note(s.records.TTL(ctx, hashKey, []byte(k)))
		r, err := s.ordered.Get(ctx, k)
		note(r.Value, err)
	}
	note(s.admin.ListTables(ctx, admin.StatusAvailable))
	note(s.admin.ListNodes(ctx))
	for _, command := range []string{"access.show", "meta.list"} {
		note(s.admin.RemoteCommand(ctx, s.Metas()[0], command))
	}
	return all.String()
}

// attempt returns whether it was refused. One that is not has to find nothing to delete.
type attempt func(ctx context.Context) error

func TestNoArgumentMeansAll(t *testing.T) {
	skip.IfShort(t)
	s := fillStore(t)
	before := s.contents()
	refused, harmless := s.goCalls()
	for _, line := range refusedCommands {
		refused["shell: "+line] = func(context.Context) error { return s.shell(line) }
	}
	for _, line := range harmlessCommands {
		harmless["shell: "+line] = func(context.Context) error { return s.shell(line) }
	}
	s.addWireCalls(refused, harmless)
	s.addRemoteCommands(refused)
	for name, try := range refused {
		assert.Error(t, try(t.Context()), name)
		require.Equal(t, before, s.contents(), name)
	}
	for name, try := range harmless {
		_ = try(t.Context()) // whether finding nothing is an error is the call's own matter
		require.Equal(t, before, s.contents(), name)
	}
}

var refusedCommands = []string{
	`del h`, `multi_del h`, `batch_del h`, `expire h a 0`, `expire h a ''`, `check_and_mutate h del`,
	`multi_del_range h`, `multi_del_range h a`, `multi_del_range '' '' ''`,
	`multi_del_range h '' '' -s prefix`, `multi_del_range h '' '' -s prefix -y ''`, `multi_del_range h '' '' -y a`,
	`multi_del_range h '' '' -s prefx -y a`, `multi_del_range h '' '' -s '' -y a`,
	`clear_data records`, `clear_data --table ''`, `clear_data --partiton 1`, `clear_data -p -2`, `clear_data -p ''`, `clear_data -p 2`,
	`clear_data --before ''`, `clear_data --before 0`, `clear_data --before 2024`,
	`clear_data -h prefix`, `clear_data -h prefix -x ''`, `clear_data -x h`, `clear_data -x ''`, `clear_data -h ''`, `clear_data -h prefx -x h`,
	`clear_data -s postfix -y hex:`, `clear_data --value_filter_type anywhere`, `clear_data --value_filter_pattern v`,
	`del a '' --table ordered`, `session end --table ordered`,
	`drop`, `drop ''`, `drop '*'`, `drop record`, `drop records -r -1`,
	`envs clear`, `envs clear -p ''`, `envs clear --all=false`, `envs del`, `envs set default_ttl ''`,
	`dup rm`, `dup rm ''`, `dup rm records --to ''`, `dup rm records --as ''`, `dup rm records --as cpy`, `dup move records ''`,
	`revoke ada ''`, `revoke ada reader ''`, `revoke ada reader`, `revoke ada reader records --part ''`,
	`token drop ''`, `token drop ada ''`, `token drop ada 0`, `user drop ''`, `user drop '*'`, `role drop ''`,
	`job cancel ''`, `job cancel drain:`, `bulk_load cancel ''`, `shard recover ''`, `shard recover al`, `shard remove records.0 ''`,
	`node forget ''`, `node replace ''`, `cluster remove_meta ''`, `cluster remove_meta 0`, `ctx remove ''`,
}

var harmlessCommands = []string{
	`del h ''`, `del '' ''`, `multi_del h ''`, `batch_del h ''`, `clear_data --value_filter_type exact`,
	`del '' --table ordered`, `session end '' --table ordered`, `envs del ''`, `envs del '*'`, `envs clear -p change`, `envs clear -p .`,
}

func (s *store) goCalls() (refused, harmless map[string]attempt) {
	docs, err := documents.Open(s.t.Context(), s.client, "records")
	require.NoError(s.t, err)
	filtered := func(f client.Filter) attempt {
		return func(ctx context.Context) error {
			_, err := s.records.DelRange(ctx, hashKey, client.Range{Filter: f})
			return err
		}
	}
	wipe := func(w client.Wipe) attempt { return func(ctx context.Context) error { return s.records.Wipe(ctx, w) } }
	refused = map[string]attempt{
		"DelRange, no pattern":      filtered(client.Filter{Type: client.MatchPrefix}),
		"DelRange, empty pattern":   filtered(client.Filter{Type: client.MatchAnywhere, Pattern: []byte{}}),
		"DelRange, no type":         filtered(client.Filter{Pattern: []byte("z")}),
		"DelRange, unknown type":    filtered(client.Filter{Type: 9, Pattern: []byte("z")}),
		"Wipe, nothing said":        wipe(client.Wipe{}),
		"Wipe, empty prefix":        wipe(client.Wipe{Prefix: []byte{}}),
		"Wipe, empty sort key":      wipe(client.Wipe{SortKey: []byte{}}),
		"Wipe, only what to spare":  wipe(client.Wipe{Spare: []byte("a")}),
		"Wipe, all and a prefix":    wipe(client.Wipe{All: true, Prefix: []byte("z")}),
		"MultiDel, no sort keys":    func(ctx context.Context) error { return s.records.MultiDel(ctx, hashKey, nil) },
		"DropFields, empty name":    func(ctx context.Context) error { return docs.DropFields(ctx, "") },
		"DropPrefixes, empty":       func(ctx context.Context) error { return docs.DropPrefixes(ctx, "") },
		"Delete, no primary key":    func(ctx context.Context) error { return docs.Delete(ctx, documents.Document{}) },
		"DelEnvs, no keys":          func(ctx context.Context) error { return errOf(s.admin.DelEnvs(ctx, "records")) },
		"ClearEnvs, no table":       func(ctx context.Context) error { return errOf(s.admin.ClearEnvs(ctx, "", "")) },
		"DelRange, empty hash key":  func(ctx context.Context) error { return errOf(s.records.DelRange(ctx, nil, client.Range{})) },
		"ClearBulkLoad, empty name": func(ctx context.Context) error { return s.admin.ClearBulkLoad(ctx, "") },
	}
	return refused, map[string]attempt{
		"Del, no sort key":        func(ctx context.Context) error { return s.records.Del(ctx, hashKey, nil) },
		"BatchDel, no keys":       func(ctx context.Context) error { return errOf(s.records.BatchDel(ctx, nil)) },
		"DeleteFields, no names":  func(ctx context.Context) error { return docs.DeleteFields(ctx, documents.Document{"a": hashKey}) },
		"DropFields, no names":    func(ctx context.Context) error { return docs.DropFields(ctx) },
		"DropPrefixes, none":      func(ctx context.Context) error { return docs.DropPrefixes(ctx) },
		"Delete, empty key":       func(ctx context.Context) error { return s.ordered.Delete(ctx, "") },
		"DeleteRange, both empty": func(ctx context.Context) error { return s.ordered.DeleteRange(ctx, "", "") },
		"DeleteRange, empty end":  func(ctx context.Context) error { return s.ordered.DeleteRange(ctx, "a", "") },
		"DropTable, empty name":   func(ctx context.Context) error { return s.admin.DropTable(ctx, "", admin.DropOptions{}) },
	}
}

func errOf[T any](_ T, err error) error { return err }

// addWireCalls adds what no client of ours would send, in the protocols of Pegasus, Arion and Oxia.
func (s *store) addWireCalls(refused, harmless map[string]attempt) {
	pool := rpc.NewPool(rpc.PoolOptions{})
	s.t.Cleanup(func() { pool.Close() })
	data := func(name string, arg, reply frame.Message) attempt {
		hash := key.Hash(hashKey, nil)
		h := frame.Header{Name: name, AppID: s.ids["records"], PartitionIndex: key.PartitionIndex(hash, 2), PartitionHash: hash}
		return func(ctx context.Context) error {
			err := pool.CallPartition(ctx, s.Addr(s.Replicas()[0]), h, arg, reply)
			require.NotErrorIs(s.t, err, rpc.ErrUnreachable)
			return err
		}
	}
	meta := func(name string, arg, reply frame.Message) attempt {
		return func(ctx context.Context) error {
			require.NoError(s.t, pool.Call(ctx, s.Metas()[0], name, arg, reply)) // a refusal is in the reply
			return nil
		}
	}
	env := func(op wire.AppEnvOperation) attempt {
		return meta(frame.RPCUpdateAppEnv, &wire.ConfigurationUpdateAppEnvRequest{AppName: "records", Op: op}, wire.NewConfigurationUpdateAppEnvResponse())
	}
	rule := func(r kv.WipeRule) attempt {
		return data(frame.RPCArionWipe, &arion.WipeRequest{Rule: r.AppendTo(nil)}, arion.NewWipeResponse())
	}
	refused["wipe, no rule"] = data(frame.RPCArionWipe, &arion.WipeRequest{Rule: []byte{}}, arion.NewWipeResponse())
	harmless["wipe, zero rule"] = rule(kv.WipeRule{})
	harmless["wipe, empty prefix"] = rule(kv.WipeRule{What: kv.WipePrefix})
	harmless["remove, empty key"] = data(frame.RPCRemove, base.NewBlob(), rrdb.NewUpdateResponse())
	harmless["multi_remove, no sort keys"] = data(frame.RPCMultiRemove, &rrdb.MultiRemoveRequest{HashKey: base.BlobOf(hashKey)}, rrdb.NewMultiRemoveResponse())
	harmless["clear envs, no prefix"] = env(wire.AppEnvOperation_APP_ENV_OP_CLEAR)
	harmless["delete envs, no keys"] = env(wire.AppEnvOperation_APP_ENV_OP_DEL)
	harmless["envs, no operation"] = env(0)
	harmless["drop, no name"] = meta(frame.RPCDropApp, &wire.ConfigurationDropAppRequest{Options: &wire.DropAppOptions{}}, wire.NewConfigurationDropAppResponse())
	harmless["remove duplication 0"] = meta(frame.RPCModifyDuplication,
		&wire.DuplicationModifyRequest{AppName: "records", Status: new(wire.DuplicationStatus_DS_REMOVED)}, wire.NewDuplicationModifyResponse())

	conn, err := grpc.NewClient(s.Addr(s.Replicas()[0]), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = conn.Close() })
	for name, w := range map[string]*oxia.WriteRequest{
		"no key":    {Deletes: []*oxia.DeleteRequest{{}}},
		"no bounds": {DeleteRanges: []*oxia.DeleteRangeRequest{{}}},
		"no end":    {DeleteRanges: []*oxia.DeleteRangeRequest{{StartInclusive: "a"}}},
	} {
		harmless["Oxia, "+name] = func(ctx context.Context) error {
			for partition := range int64(2) {
				w.Shard = new(int64(s.ids["ordered"])<<16 | partition)
				_, err := oxia.NewOxiaClientClient(conn).Write(ctx, w)
				require.NoError(s.t, err)
			}
			return nil
		}
	}
}

// addRemoteCommands adds those that delete. No path of HTTP does, but for the console's, which runs the
// shell's commands.
func (s *store) addRemoteCommands(refused map[string]attempt) {
	for addr, commands := range map[string][][]string{
		s.Metas()[0]: {
			{"shard.recover"}, {"shard.recover", "", "yes"}, {"shard.recover", "all", "y"}, {"node.forget"}, {"node.forget", ""}, {"node.forget", "0"},
			{"node.replace", ""}, {"meta.remove"}, {"meta.remove", ""}, {"udf.put"}, {"udf.put", "", ""},
			{"access.change", ""}, {"access.change", "{}"}, {"access.change", `{"do":"drop_user"}`}, {"access.change", `{"do":"drop_tokens","user":"ada","tokn":"1"}`},
		},
		s.Addr(s.Replicas()[0]): {
			{"replica.set-clock-back"}, {"replica.set-clock-back", "yes"}, {"replica.set-clock-back", "", "yes"}, {"replica.set-clock-back", "al", "yes"},
			{"replica.empty-trash"}, {"replica.empty-trash", ""},
		},
	} {
		for _, words := range commands {
			refused[fmt.Sprintf("remote command %q", words)] = func(ctx context.Context) error {
				text, err := s.admin.RemoteCommand(ctx, addr, words[0], words[1:]...)
				if err == nil && strings.HasPrefix(text, "error") {
					err = fmt.Errorf("%s", text)
				}
				return err
			}
		}
	}
}
