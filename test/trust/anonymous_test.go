package trust

import (
	"fmt"
	"net/http"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/ports"
)

func TestAnonymousPort(t *testing.T) {
	s, ctx := &secured{}, t.Context()
	s.certs, s.authority = authority(t)
	first := ports.Reserve(t, 2)
	s.Cluster = cluster.Start(t, cluster.Options{Metas: 1, Replicas: 1, Change: func(name string, c *config.Config) {
		offset := first - int(netip.MustParseAddrPort(c.Meta.Servers[0]).Port())
		c.TLS = config.TLS{Certs: s.issue(t, name, true), Mode: config.TLSOnly, AnonymousPortOffset: offset}
	}})
	root, meta := s.as(t, cert.Root), fmt.Sprint("127.0.0.1:", first)
	change(t, root, s.Metas()[0], grant(acl.Anonymous, "writer", "temp", ""))
	_, err := admin.New(root).CreateTable(ctx, "temp", admin.CreateOptions{Partitions: 8, Replicas: 1, Envs: map[string]string{"storage.shards": "1"}})
	require.NoError(t, err)

	plain := cluster.Connect(t, []string{meta})
	for i := range byte(32) { // the rpc ports take nothing plain, so the routes must lead to the others
		s.Eventually("a write without proof", func() error { return plain.Table("temp").Set(ctx, []byte{i}, nil, nil) })
	}
	require.ErrorIs(t, admin.New(plain).DropTable(ctx, "temp", admin.DropOptions{}), client.ErrDenied)
	_, err = http.Get("http://" + meta + "/healthz")
	require.Error(t, err, "other protocols")

	unproven := cluster.Connect(t, s.Metas(), client.WithTLS(s.tlsOf(t, acl.Anonymous)))
	require.ErrorIs(t, unproven.Table("temp").Set(ctx, []byte("a"), nil, nil), client.ErrDenied, "on the rpc port")
	require.NoError(t, root.Table("temp").Set(ctx, []byte("a"), nil, nil))
}
