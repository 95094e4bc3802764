package trust

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/wire"
)

// world is a secured cluster with a table of each model: temp, test (bins) and default (ordered).
// Each has one shard, so that of several replica servers all but one forward.
type world struct {
	*secured
	root    *client.Client
	ids     map[string]int32
	changes int
}

func newWorld(t *testing.T, replicas int) *world {
	w := &world{secured: start(t, cluster.Options{Metas: 1, Replicas: replicas}), ids: map[string]int32{}}
	w.root = w.as(t, cert.Root)
	for name, model := range map[string]string{"temp": "records", "test": "bins", "default": "ordered"} {
		o := admin.CreateOptions{Partitions: 2, Replicas: 1, Envs: map[string]string{setting.ModelName: model, setting.KeepChanges: "600", "storage.shards": "1"}}
		if model == "ordered" {
			o.Partitions = 1
		}
		if replicas > 1 {
			o.Replicas = 3
		}
		id, err := admin.New(w.root).CreateTable(t.Context(), name, o)
		require.NoError(t, err)
		require.NoError(t, admin.New(w.root).WaitReady(t.Context(), name))
		w.ids[name] = id
	}
	return w
}

// apply changes the rules, and waits until every server knows it.
func (w *world) apply(t *testing.T, steps ...acl.Change) {
	w.changes++
	witness := fmt.Sprint("witness", w.changes)
	change(t, w.root, w.Metas()[0], acl.Change{Do: acl.DoAll, Steps: append(steps, grant(witness, "reader", "*", ""))})
	dir := w.issue(t, witness, false)
	for _, name := range w.Replicas() {
		c := dial(t, w.Addr(name), dir)
		w.until("the server knows the rules", func() bool { return outcome(t, c, frame.RPCQueryDiskInfo, 0) != code.ACLDeny.String() })
	}
}

func (s *secured) until(what string, holds func() bool) {
	s.Eventually(what, func() error {
		if holds() {
			return nil
		}
		return errors.New("not yet")
	})
}

func grant(user, role, tables, part string) acl.Change {
	return acl.Change{Do: acl.DoGrant, User: user, Role: role, Tables: tables, Part: part}
}

// tlsOf shows no certificate for anonymous, and that of a server for node.
func (s *secured) tlsOf(t testing.TB, user string) *tls.Config {
	store, err := cert.Open(s.issue(t, user, user == "node"))
	require.NoError(t, err)
	c := store.Client()
	if user == acl.Anonymous {
		c.GetClientCertificate = nil
	}
	return c
}

func (w *world) aerospike(t *testing.T, server, user string) *wire.Aerospike {
	nc, err := tls.Dial("tcp", w.Addr(server), w.tlsOf(t, user))
	require.NoError(t, err)
	return wire.OpenAerospike(t, nc)
}

func (w *world) grpc(t *testing.T, server, user string) *grpc.ClientConn {
	cc, err := grpc.NewClient(w.Addr(server), grpc.WithTransportCredentials(credentials.NewTLS(w.tlsOf(t, user))))
	require.NoError(t, err)
	t.Cleanup(func() { cc.Close() })
	return cc
}

// shard is the one of the ordered table.
func (w *world) shard() *int64 { return new(int64(w.ids["default"]) << 16) }

func digest(n byte) []byte { return bytes.Repeat([]byte{n}, aerospike.DigestLen) }

// listen catches what the servers log from now on.
func (s *secured) listen() *logtest.Hook {
	s.Log().SetOutput(io.Discard)
	s.Log().SetLevel(logrus.InfoLevel)
	return logtest.NewLocal(s.Log())
}
