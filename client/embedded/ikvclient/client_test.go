//go:build unix

package ikvclient

import (
	"bytes"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

func options(t *testing.T, metas ...string) *ClientOptionsBuilder {
	t.Setenv("ARION_META", strings.Join(metas, ","))
	t.Setenv("ARION_CERT", "")
	return NewClientOptionsBuilder().WithStoreName("users").WithAccountId("a").WithAccountPasskey("p")
}

func TestBadOptionsAreNamed(t *testing.T) {
	for want, b := range map[string]*ClientOptionsBuilder{
		"store name is empty":        options(t).WithStoreName(" ").WithAccountId(""),
		"log level loud":             options(t).WithConsoleLogging("INFO").WithFileLogging("x", "loud"),
		"store name is missing":      NewClientOptionsBuilder(),
		"passkey is missing":         NewClientOptionsBuilder().WithStoreName("users").WithAccountId("a"),
		"set ARION_META":             options(t),
		"mount directory is missing": options(t, "m:1"),
	} {
		o, err := b.Build()
		if err == nil {
			_, err = IKVClientFactory{}.CreateNewReader(&o)
		}
		require.ErrorContains(t, err, want)
	}
	_, err := NewIKVDocumentBuilder().PutStringField("city", "").PutStringField("id", "ada").Build()
	require.ErrorContains(t, err, `"city"`)
}

func TestLifeOfAReader(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{Metas: 2})
	cluster.CreateTable("users", 2)
	cluster.Feed("users", setting.ModelRecords).Put("ada", "city", "Turin")
	o, err := options(t, cluster.Metas()...).WithMountDirectory(t.TempDir()).Build()
	require.NoError(t, err)
	r, err := IKVClientFactory{}.CreateNewReader(&o)
	require.NoError(t, err)
	for range 2 {
		_, _, err = r.GetStringValue("ada", "city")
		require.ErrorIs(t, err, errNotStarted)
		_, err = r.MultiGetBytesValues(nil, nil)
		require.ErrorIs(t, err, errNotStarted)
		require.NoError(t, errors.Join(r.Startup(), r.Startup()))

		values, err := r.MultiGetBytesValues([]any{"bob", []byte("ada")}, []string{"city", "age"})
		require.NoError(t, err)
		require.Equal(t, [][]byte{nil, nil, []byte("Turin"), nil}, values)
		_, _, err = r.GetBytesValue(7, "city")
		require.ErrorContains(t, err, "not int")
		require.NoError(t, errors.Join(r.Shutdown(), r.Shutdown()))
	}
}

func TestWriterStartsBeforeItsTable(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	writes := cluster.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Reply: &arion.TxnResponse{Held: true}})
	o, _ := options(t, cluster.Metas()...).Build()
	d, _ := NewIKVDocumentBuilder().PutStringField("id", "ada").Build()
	w, err := IKVClientFactory{}.CreateNewWriter(&o)
	require.NoError(t, err)
	require.NoError(t, w.Startup())
	_, err = w.HealthCheck()
	require.ErrorIs(t, err, client.ErrTableNotFound)

	a, err := admin.Open(t.Context(), cluster.Metas())
	require.NoError(t, err)
	defer a.Close()
	_, err = a.CreateTable(t.Context(), "users", admin.CreateOptions{Envs: map[string]string{setting.PrimaryKey: "id"}})
	require.NoError(t, err)
	require.NoError(t, w.UpsertFields(&d))
	require.ErrorContains(t, w.DeleteDocument(nil), "empty")
	require.NoError(t, w.Shutdown())
	require.ErrorIs(t, w.UpsertFields(&d), errNotStarted)
	require.Equal(t, 1, writes.Hits())
}

// feedWrites lets the changes of "users" tell what clients write to it. Its documents have these fields at most.
func feedWrites(t *testing.T, cluster *fakekv.Cluster, fields ...string) {
	changes := cluster.Feed("users", setting.ModelRecords)
	cluster.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		var q arion.TxnRequest
		assert.NoError(t, frame.Decode(args, &q))
		w, _ := new(kv.Decoder).Decode(q.Txn)
		id := string(w.(*kv.Txn).HashKey)
		for _, m := range w.(*kv.Txn).Then {
			for _, name := range fields {
				if named := name == string(m.SortKey); named && m.Kind == kv.KindPut {
					changes.Put(id, name, string(m.Value))
				} else if named || m.Kind == kv.KindRemoveRange {
					changes.Remove(id, name)
				}
			}
		}
		return &arion.TxnResponse{Held: true}
	}})
	cluster.Script(fakekv.Match{RPC: frame.RPCArionWipe}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		var q arion.WipeRequest
		assert.NoError(t, frame.Decode(args, &q))
		rule, _ := kv.DecodeWipeRule(q.Rule)
		changes.Wipe(rule)
		return &arion.WipeResponse{EndSlot: key.SlotCount}
	}})
}

// document is the one of the primary key "ada", with fields given as name=value.
func document(fields ...string) *IKVDocument {
	b := NewIKVDocumentBuilder().PutStringField("id", "ada")
	for _, f := range fields {
		name, value, _ := strings.Cut(f, "=")
		b.PutBytesField(name, []byte(value))
	}
	d, _ := b.Build()
	return &d
}

// The rules of IKV, each from a writer to a reader that starts afterwards.
func TestWhatReadersSeeOfEachWrite(t *testing.T) {
	cluster, fields := fakekv.Start(t, fakekv.Options{}), []string{"id", "idea", "ideal"}
	a, err := admin.Open(t.Context(), cluster.Metas())
	require.NoError(t, err)
	defer a.Close()
	_, err = a.CreateTable(t.Context(), "users", admin.CreateOptions{Partitions: 2, Envs: map[string]string{setting.PrimaryKey: "id"}})
	require.NoError(t, err)
	feedWrites(t, cluster, fields...)
	o, _ := options(t, "overridden:1").WithMetaServers(cluster.Metas()...).WithMountDirectory(t.TempDir()).Build()
	w, _ := IKVClientFactory{}.CreateNewWriter(&o)
	r, _ := IKVClientFactory{}.CreateNewReader(&o)
	require.NoError(t, w.Startup())
	defer w.Shutdown()

	after := func(write error, want string) {
		t.Helper()
		require.NoError(t, errors.Join(write, r.Startup()))
		values, err := r.MultiGetBytesValues([]any{"ada"}, fields)
		require.NoError(t, errors.Join(err, r.Shutdown()))
		require.Equal(t, want, string(bytes.Join(values, []byte(","))))
	}
	after(w.UpsertFields(document("idea=1", "ideal=2")), "ada,1,2")
	after(w.DropFieldsByName([]string{"id", "idea"}), "ada,,2")
	after(w.UpsertFields(document("idea=3")), "ada,3,2")
	after(w.DeleteFields(document(), []string{"id"}), ",3,2")
	after(w.DeleteDocument(document()), ",,")
	after(w.UpsertFields(document("ideal=4")), "ada,,4")
	after(w.DropFieldsByNamePrefix([]string{"i"}), "ada,,")
	after(w.DropAllFields(), ",,")
}

// startWriter returns a writer of the new table "users", whose primary key is "id".
func startWriter(t *testing.T) (*fakekv.Cluster, IKVWriter) {
	cluster := fakekv.Start(t, fakekv.Options{})
	a, err := admin.Open(t.Context(), cluster.Metas())
	require.NoError(t, err)
	defer a.Close()
	_, err = a.CreateTable(t.Context(), "users", admin.CreateOptions{Partitions: 2, Envs: map[string]string{setting.PrimaryKey: "id"}})
	require.NoError(t, err)
	o, _ := options(t, cluster.Metas()...).Build()
	w, err := IKVClientFactory{}.CreateNewWriter(&o)
	require.NoError(t, err)
	require.NoError(t, w.Startup())
	t.Cleanup(func() { require.NoError(t, w.Shutdown()) })
	return cluster, w
}

func TestEachHealthCheckOfAWriterAsksTheCluster(t *testing.T) {
	cluster, w := startWriter(t)
	healthy, err := w.HealthCheck()
	require.True(t, healthy, "%v", err)
	cluster.DropTable("users")
	healthy, err = w.HealthCheck()
	require.ErrorIs(t, err, client.ErrTableNotFound)
	require.False(t, healthy)
}

func TestBuilderLeavesTheDocumentsThatItBuiltAlone(t *testing.T) {
	b := NewIKVDocumentBuilder().PutStringField("id", "ada")
	first, _ := b.Build()
	second, _ := b.PutStringField("id", "bob").Build()
	require.Equal(t, "ada", string(first.fields["id"]))
	require.Equal(t, "bob", string(second.fields["id"]))
}

func TestMetaServersAreReadAsTheShellReadsThem(t *testing.T) {
	o, err := options(t, "a:1", " b:1", "").Build()
	require.NoError(t, err)
	require.Equal(t, []string{"a:1", "b:1"}, o.metas)
}

func TestLongestPrimaryKey(t *testing.T) {
	cluster, w := startWriter(t)
	writes := cluster.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Reply: &arion.TxnResponse{Held: true}})
	for length, want := range map[int]error{1: nil, 65534: nil, 65535: client.ErrInvalidArgument} {
		d := document("id=" + strings.Repeat("k", length))
		require.ErrorIs(t, w.UpsertFields(d), want)
		require.ErrorIs(t, w.DeleteFields(d, []string{"city"}), want)
		require.ErrorIs(t, w.DeleteDocument(d), want)
	}
	require.Equal(t, 6, writes.Hits())
}

// Repeating it could undo what another writer has done in between.
func TestWriteWithoutAnAnswerIsInDoubt(t *testing.T) {
	cluster, w := startWriter(t)
	later := cluster.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Reply: &arion.TxnResponse{Held: true}})
	cluster.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 1, fakekv.Action{Disconnect: true})
	require.True(t, client.IsUnknownOutcome(w.UpsertFields(document())))
	require.Zero(t, later.Hits())
	require.NoError(t, w.UpsertFields(document()))
	require.NoError(t, errors.Join(w.Shutdown(), w.Startup(), w.UpsertFields(document())), "it can be started again")
}

func TestDropStopsAtItsFirstFailure(t *testing.T) {
	cluster, w := startWriter(t)
	for _, drop := range []func([]string) error{w.DropFieldsByName, w.DropFieldsByNamePrefix} {
		refused := cluster.Script(fakekv.Match{RPC: frame.RPCArionWipe}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
		require.NoError(t, drop(nil), "an empty list sends nothing")
		cluster.Script(fakekv.Match{RPC: frame.RPCArionWipe}, 1, fakekv.Action{Reply: &arion.WipeResponse{EndSlot: key.SlotCount}})
		require.ErrorIs(t, drop([]string{"a", "b", "c"}), client.ErrDenied)
		require.Equal(t, 1, refused.Hits())
	}
}

func TestWriterWithALostCertificateDoesNotConnect(t *testing.T) {
	o, _ := options(t, "m:1").WithCertificate(filepath.Join(t.TempDir(), "lost")).Build()
	w, _ := IKVClientFactory{}.CreateNewWriter(&o)
	require.NoError(t, w.Startup())
	require.ErrorContains(t, w.DropAllFields(), "/lost")
}

func TestStoresShareAMountDirectory(t *testing.T) {
	cluster, mount := fakekv.Start(t, fakekv.Options{}), t.TempDir()
	for store, value := range map[string]string{"users": "\xff\x00", "empty": ""} {
		cluster.CreateTable(store, 2)
		cluster.Feed(store, setting.ModelRecords).Put("ada", "photo", value)
		o, _ := options(t, cluster.Metas()...).WithStoreName(store).WithMountDirectory(mount).Build()
		r, _ := IKVClientFactory{}.CreateNewReader(&o)
		healthy, _ := r.HealthCheck()
		require.False(t, healthy)
		require.NoError(t, r.Startup())
		defer r.Shutdown()
		healthy, _ = r.HealthCheck()
		require.True(t, healthy)

		_, own, _ := r.GetBytesValue([]byte("ada"), "photo")
		clear(own) // the caller's, and no part of the copy
		found, text, err := r.GetStringValue("ada", "photo")
		require.Equal(t, []any{true, value, nil}, []any{found, text, err})
		values, _ := r.MultiGetBytesValues([]any{"ada", strings.Repeat("k", 1<<16)}, []string{"photo", "city"})
		require.Equal(t, [][]byte{[]byte(value), nil, nil, nil}, values, "only what is absent is nil")
		values, _ = r.MultiGetBytesValues([]any{"ada"}, nil)
		require.Empty(t, values, "no fields are not all of them")
		_, err = r.MultiGetBytesValues([]any{"ada", nil}, []string{"photo"})
		require.ErrorContains(t, err, "string or []byte")
	}
}
