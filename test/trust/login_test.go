package trust

import (
	"context"
	"errors"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/console"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta"
	"github.com/arionkv/arion/test/cluster"
)

// people makes a cluster with a table, a writer with a token, and a reader with a password.
func people(t *testing.T) (s *secured, token string) {
	s = start(t, cluster.Options{Metas: 1, Replicas: 3})
	root := s.as(t, cert.Root)
	_, err := admin.New(root).CreateTable(t.Context(), "temp", admin.CreateOptions{Partitions: 4})
	require.NoError(t, err)
	require.NoError(t, admin.New(root).WaitReady(t.Context(), "temp"))
	token = users(t, root, s.Metas()[0], "temp", "*")
	(&world{secured: s, root: root}).apply(t) // waits until every server knows both users
	return s, token
}

// users makes shop, who writes a table and has a token, and ada, who reads with the password secret.
func users(t *testing.T, root *client.Client, meta, written, read string) (token string) {
	token, hash, err := secrets.NewToken()
	require.NoError(t, err)
	secret, err := secrets.HashPassword("secret")
	require.NoError(t, err)
	change(t, root, meta, acl.Change{Do: acl.DoAll, Steps: []acl.Change{
		{Do: acl.DoGrant, User: "shop", Role: "writer", Tables: written},
		{Do: acl.DoAddToken, User: "shop", Hash: hash},
		{Do: acl.DoGrant, User: "ada", Role: "reader", Tables: read},
		{Do: acl.DoPassword, User: "ada", Hash: secret},
	}})
	return token
}

// TestLogin: the Go client proves itself by a token or a password, to each server it talks to.
func TestLogin(t *testing.T) {
	s, token := people(t)
	believe := client.WithAuthority(filepath.Join(s.certs, cert.AuthorityFile))
	// A password is checked by each server, which takes seconds where races are looked for.
	patient := client.WithTimeouts(client.Timeouts{Read: time.Minute, Write: time.Minute, Meta: time.Minute})
	shop := cluster.Connect(t, s.Metas(), believe, client.WithToken(func(context.Context) (string, error) { return token, nil })).Table("temp")
	ada := cluster.Connect(t, s.Metas(), believe, patient, client.WithPassword("ada", "secret")).Table("temp")
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		s.Eventually("the server knows the rules", func() error { return shop.Set(t.Context(), []byte(key), nil, []byte("1")) })
		value, err := ada.Get(t.Context(), []byte(key), nil)
		require.NoError(t, err)
		require.Equal(t, "1", string(value))
		require.ErrorIs(t, ada.Set(t.Context(), []byte(key), nil, []byte("2")), client.ErrDenied)
	}
	for _, wrong := range []client.Option{
		client.WithPassword("ada", "Secret"), client.WithPassword("nobody", ""),
		client.WithToken(func(context.Context) (string, error) { return "arion_x", nil }),
	} {
		_, err := client.Open(t.Context(), s.Metas(), believe, patient, wrong)
		require.ErrorIs(t, err, client.ErrDenied)
	}
	_, err := client.Open(t.Context(), s.Metas(), client.WithPassword("ada", "secret"))
	require.ErrorIs(t, err, client.ErrNeedsTLS)
}

// TestPlainLogin: what everybody on the way has read proves nothing.
func TestPlainLogin(t *testing.T) {
	s, token := people(t)
	answer := func(dir string) string {
		request := frame.AppendRequest(nil, &frame.Header{Name: frame.RPCArionLogin}, &arion.LoginRequest{Authorization: secrets.Bearer(token)})
		a, err := dial(t, s.Addr(s.Replicas()[0]), dir).Send(request, patience)
		require.NoError(t, err)
		return a.Error
	}
	s.Eventually("the server knows the token", func() error {
		if said := answer(s.issue(t, "nobody", false)); said != "ERR_OK" {
			return errors.New(said)
		}
		return nil
	})
	require.Equal(t, "ERR_UNAUTHENTICATED", answer(""))
}

// TestOperatorsReadNothing: who runs a cluster cannot have records sent to himself.
func TestOperatorsReadNothing(t *testing.T) {
	s, _ := people(t)
	root := s.as(t, cert.Root)
	change(t, root, s.Metas()[0], acl.Change{Do: acl.DoGrant, User: "olga", Role: "operator", Tables: "*"})
	olga := admin.New(s.as(t, "olga"))
	require.NoError(t, olga.SetEnvs(t.Context(), "temp", map[string]string{setting.KeepChanges: "60"}))
	const elsewhere = `[{"id":1,"metas":["127.0.0.1:1"],"table":"t","paused":true}]`
	for env, value := range map[string]string{setting.ArchiveChanges: "file:x", setting.DuplicateTo: elsewhere} {
		require.ErrorIs(t, olga.SetEnvs(t.Context(), "temp", map[string]string{env: value}), client.ErrDenied)
	}
	for command, args := range map[string][]string{
		"backup.create": {"once", "file:x", "every=-", "keep=-", "temp"}, "backup.restore": {"file:x", "1", "temp", "mine", "until=-", "replicas=-"},
	} {
		text, err := olga.RemoteCommand(t.Context(), s.Metas()[0], command, args...)
		require.NoError(t, err)
		require.Contains(t, text, "lacks the right")
	}
	_, err := admin.New(root).CreateTable(t.Context(), "mine", admin.CreateOptions{Envs: map[string]string{setting.RestoredFrom: "file:x 1 0 temp"}})
	require.Error(t, err, "not even root goes around the restore")
}

// TestSocket: who can open the socket in a meta server's directory is root, without a certificate.
func TestSocket(t *testing.T) {
	var dir string
	s := &secured{}
	s.certs, s.authority = authority(t)
	s.Cluster = cluster.Start(t, cluster.Options{Metas: 1, Replicas: 1, Change: func(name string, c *config.Config) {
		c.TLS.Certs = s.issue(t, name, true)
		if name == "meta1" {
			dir = c.Node.Dir
		}
	}})
	local := client.Local + filepath.Join(dir, meta.Socket)
	here := cluster.Connect(t, []string{local})
	change(t, here, local, acl.Change{Do: acl.DoGrant, User: "ada", Role: "admin", Tables: "*"})
	_, err := admin.New(s.as(t, "ada")).ListNodes(t.Context())
	require.NoError(t, err)
}

// TestConsole: the console lets in who proves himself, and the servers decide what he may.
func TestConsole(t *testing.T) {
	s, token := people(t)
	pages := console.New(s.Metas(), filepath.Join(s.certs, cert.AuthorityFile))
	server := httptest.NewTLSServer(pages)
	t.Cleanup(func() { server.Close(); pages.Close() })
	ask := func(c *http.Client, path, body, header string) (int, string) {
		method := http.MethodPost
		if body == "" {
			method = http.MethodGet
		}
		r, err := http.NewRequestWithContext(t.Context(), method, server.URL+console.API+path, strings.NewReader(body))
		require.NoError(t, err)
		r.Header.Set("Authorization", header)
		resp, err := c.Do(r)
		require.NoError(t, err)
		defer resp.Body.Close()
		var text strings.Builder
		require.NoError(t, resp.Write(&text))
		return resp.StatusCode, text.String()
	}
	const set, get = `{"line":"set a b 1","table":"temp"}`, `{"line":"get a b","table":"temp"}`
	browser := server.Client()
	browser.Jar, _ = cookiejar.New(nil) // never fails without options
	status, _ := ask(browser, "cluster", "", "")
	require.Equal(t, http.StatusUnauthorized, status)
	status, text := ask(browser, "login", `{"user":"ada","password":"Secret"}`, "")
	require.Equal(t, http.StatusUnauthorized, status, text)
	s.Eventually("the servers know the password", func() error {
		if status, text = ask(browser, "login", `{"user":"ada","password":"secret"}`, ""); status != http.StatusOK {
			return errors.New(text)
		}
		return nil
	})
	status, text = ask(browser, "cluster", "", "")
	require.Equal(t, http.StatusOK, status, text)
	require.Contains(t, text, `"user":"ada"`)
	_, text = ask(browser, "run", set, "")
	require.Contains(t, text, "access denied")

	program := &http.Client{Transport: browser.Transport}
	_, text = ask(program, "run", set, "Bearer "+token)
	require.Contains(t, text, `"ok":true`)
	_, text = ask(browser, "run", get, "")
	require.Contains(t, text, `"value":{"utf8":"1"}`)
	_, text = ask(program, "run", `{"line":"count_data --resume /etc/hostname","table":"temp"}`, "Bearer "+token)
	require.Contains(t, text, "cannot access files")
	for _, header := range []string{"Bearer arion_x", "Basic YWRhOndyb25n", secrets.Basic("", "x"), "x"} {
		status, _ = ask(program, "run", get, header)
		require.Equal(t, http.StatusUnauthorized, status, header)
	}
	status, _ = ask(browser, "logout", "{}", "")
	require.Equal(t, http.StatusOK, status)
	status, _ = ask(browser, "run", get, "")
	require.Equal(t, http.StatusUnauthorized, status)
}
