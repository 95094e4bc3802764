package trust

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/wire"
)

// TestAerospikeLogin: clients of Aerospike prove themselves by user and password, at any server, and
// may do what the user may, wherever the records are.
func TestAerospikeLogin(t *testing.T) {
	s := start(t, cluster.Options{})
	root := s.as(t, "root")
	a := admin.New(root)
	for _, name := range []string{"test", "other"} {
		_, err := a.CreateTable(context.Background(), name, admin.CreateOptions{
			Replicas: 3, Partitions: 8, Envs: map[string]string{setting.ModelName: "bins", "storage.shards": "2"},
		})
		require.NoError(t, err)
		require.NoError(t, a.WaitReady(context.Background(), name))
	}
	hash, err := secrets.HashPassword("secret")
	require.NoError(t, err)
	change(t, root, s.Metas()[0], acl.Change{Do: acl.DoGrant, User: "ada", Role: "writer", Tables: "test"})
	change(t, root, s.Metas()[0], acl.Change{Do: acl.DoPassword, User: "ada", Hash: hash})

	dial := func(name string) *wire.Aerospike {
		nc, err := tls.Dial("tcp", s.Addr(name), &tls.Config{InsecureSkipVerify: true})
		require.NoError(t, err)
		return wire.OpenAerospike(t, nc)
	}
	login := func(c *wire.Aerospike, password string) aerospike.Admin {
		credential, err := secrets.Credential(password)
		require.NoError(t, err)
		fields := aerospike.AppendField(nil, aerospike.AdminUser, []byte("ada"))
		return c.Admin(aerospike.AdminLogin, aerospike.AppendField(fields, aerospike.AdminCredential, []byte(credential)))
	}
	digests := [][]byte{bytes.Repeat([]byte{0}, aerospike.DigestLen), bytes.Repeat([]byte{0xff}, aerospike.DigestLen)}
	var session []byte
	for _, name := range s.Replicas() {
		c := dial(name)
		s.Eventually("the rules are known", func() error {
			if login(c, "secret").Result != aerospike.OK {
				return errors.New("not logged in")
			}
			return nil
		})
		c = dial(name)
		require.Equal(t, aerospike.RoleViolation, c.Add("test", "few", digests[0], 1))
		require.Contains(t, c.Ask("namespaces"), "ERROR:80")
		require.Equal(t, aerospike.InvalidCredential, login(c, "guess").Result)
		require.Equal(t, aerospike.RoleViolation, c.Add("test", "few", digests[0], 1))
		session = login(c, "secret").Fields.Get(aerospike.AdminSession)
		require.Equal(t, "test", c.Ask("namespaces"))
		for _, d := range digests {
			require.Equal(t, aerospike.OK, c.Add("test", "few", d, 1))
			require.Equal(t, aerospike.RoleViolation, c.Add("other", "few", d, 1))
		}
		require.Len(t, c.Scan("test", "few"), len(digests)+1)
		require.Contains(t, c.Ask("truncate:namespace=other;set=few"), "ERROR:81")
		for _, command := range []string{"udf-put:filename=a.lua;content=IA==", "udf-remove:filename=a.lua", "arion-plan:ns=test;id=1;plan=[]"} {
			require.Contains(t, c.Ask(command), "ERROR:81")
		}
		job := aerospike.AppendField(nil, aerospike.FieldNamespace, []byte("test"))
		job = aerospike.AppendField(job, aerospike.FieldQueryID, fmt.Appendf(nil, "%8.8s", name))
		touch := aerospike.AppendOp(nil, bins.OpTouch, bins.ParticleNone, "", nil)
		require.Equal(t, aerospike.OK, c.Call(aerospike.Message{Info2: aerospike.Info2Write, FieldCount: 2, OpCount: 1}, job, touch)[0].Result, "servers may agree on a plan")
	}
	last := s.Replicas()[len(s.Replicas())-1]
	c := dial(last)
	fields := aerospike.AppendField(nil, aerospike.AdminUser, []byte("ada"))
	require.Equal(t, aerospike.OK, c.Admin(aerospike.AdminAuthenticate, aerospike.AppendField(fields, aerospike.AdminSession, session)).Result)
	n, result := c.Number("test", "few", digests[0])
	require.Equal(t, aerospike.OK, result)
	require.EqualValues(t, len(s.Replicas()), n, "written once through each server")
	require.Equal(t, "ok", c.Ask("truncate:namespace=test;set=few"))
	require.Len(t, c.Scan("test", "few"), 1)
	require.Equal(t, aerospike.RoleViolation, c.Admin(aerospike.AdminDropUser, fields).Result)

	ada := c.Admin(aerospike.AdminQueryUsers, fields)
	roles, ok := aerospike.ParseNames(ada.Fields.Get(aerospike.AdminRoles))
	require.True(t, ok)
	require.Equal(t, []string{"writer@test"}, roles)
	_, body := c.Receive()
	end, rest, err := aerospike.CutAdmin(body)
	require.NoError(t, err)
	require.Equal(t, aerospike.EndOfList, end.Result)
	require.Empty(t, rest)

	// A new password brings no roles along.
	old, err := secrets.Credential("secret")
	require.NoError(t, err)
	more := aerospike.AppendField(fields, aerospike.AdminOldPassword, []byte(old))
	more = aerospike.AppendField(more, aerospike.AdminPassword, []byte(old))
	more = aerospike.AppendField(more, aerospike.AdminRoles, aerospike.AppendNames(nil, []string{"admin"}))
	require.Equal(t, aerospike.OK, c.Admin(aerospike.AdminChangePassword, more).Result)
	rules, err := a.RemoteCommand(t.Context(), s.Metas()[0], "access.show")
	require.NoError(t, err)
	require.NotContains(t, rules, "admin")

	session[len(session)-1]++
	require.Equal(t, aerospike.SessionExpired, dial(last).Admin(aerospike.AdminAuthenticate, aerospike.AppendField(fields, aerospike.AdminSession, session)).Result)
}

// TestAerospikeCertificate: who has a certificate needs no password, on any of his connections, and
// whatever name his client sends along.
func TestAerospikeCertificate(t *testing.T) {
	s := start(t, cluster.Options{})
	store, err := cert.Open(s.issue(t, "ada", false))
	require.NoError(t, err)
	dial := func() *wire.Aerospike {
		nc, err := tls.Dial("tcp", s.Addr(s.Replicas()[0]), store.Client())
		require.NoError(t, err)
		return wire.OpenAerospike(t, nc)
	}
	for _, user := range []string{"", "ada", "somebody"} {
		fields := aerospike.AppendField(nil, aerospike.AdminUser, []byte(user))
		answer := dial().Admin(aerospike.AdminLogin, fields)
		require.Equal(t, aerospike.OK, answer.Result)
		session := answer.Fields.Get(aerospike.AdminSession)
		require.Equal(t, aerospike.OK, dial().Admin(aerospike.AdminAuthenticate, aerospike.AppendField(fields, aerospike.AdminSession, session)).Result, user)
	}
}
