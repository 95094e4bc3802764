package trust

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/embedded/ikvclient"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

func TestAccountAndPasskeyOfIKV(t *testing.T) {
	s := start(t, cluster.Options{Metas: 1, Replicas: 1})
	root, envs := s.as(t, cert.Root), setting.OfStore("id")
	envs[setting.PartitioningKey] = "city"
	_, err := admin.New(root).CreateTable(t.Context(), "store", admin.CreateOptions{Partitions: 2, Replicas: 1, Envs: envs})
	require.NoError(t, err)
	users(t, root, s.Metas()[0], "store", "store")
	change(t, root, s.Metas()[0], acl.Change{Do: acl.DoGrant, User: "ada", Role: "writer", Tables: "store"})

	authority, own := filepath.Join(s.certs, cert.AuthorityFile), s.issue(t, cert.Root, false)
	options := func(certificate, passkey string) *ikvclient.ClientOptions {
		o, err := ikvclient.NewClientOptionsBuilder().WithMetaServers(s.Metas()...).WithCertificate(certificate).
			WithStoreName("store").WithAccountId("ada").WithAccountPasskey(passkey).WithMountDirectory(t.TempDir()).Build()
		require.NoError(t, err)
		return &o
	}
	upsert := func(certificate, passkey, field string) error {
		w, err := ikvclient.NewDefaultIKVWriter(options(certificate, passkey))
		require.NoError(t, err)
		require.NoError(t, w.Startup())
		defer func() { require.NoError(t, w.Shutdown()) }()
		d, err := ikvclient.NewIKVDocumentBuilder().PutStringField("id", "1").PutStringField(field, "Rome").Build()
		require.NoError(t, err)
		return w.UpsertFields(&d)
	}
	s.Eventually("a write with the passkey", func() error { return upsert(authority, "secret", "city") })
	require.ErrorContains(t, upsert(authority, "wrong", "city"), secrets.ErrUnproven.Error())
	require.NoError(t, upsert(own, "ignored", "city"))
	require.ErrorContains(t, upsert(own, "ignored", "town"), `missing the partitioning key field "city"`)

	r, err := ikvclient.NewDefaultIKVReader(options(authority, "wrong"))
	require.NoError(t, err)
	err = r.Startup()
	require.ErrorContains(t, err, secrets.ErrUnproven.Error())
	require.NotContains(t, err.Error(), "not caught up", "it does not wait")
}
