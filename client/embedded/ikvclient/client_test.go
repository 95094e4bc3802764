//go:build unix

package ikvclient

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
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
