package trust

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/console"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// newToken gives a user a token and all rights.
func newToken(t *testing.T, root *client.Client, user string) string {
	token, hash, err := secrets.NewToken()
	require.NoError(t, err)
	changeAnywhere(t, root, acl.Change{Do: acl.DoAll, Steps: []acl.Change{
		grant(user, "admin", "*", ""), {Do: acl.DoAddToken, User: user, Hash: hash},
	}})
	return token
}

func changeAnywhere(t *testing.T, root *client.Client, c acl.Change) {
	_, err := admin.New(root).MetaCommand(t.Context(), metacmd.AccessChange.Name, c.Text())
	require.NoError(t, err)
}

func errorOf[T any](_ T, err error) error { return err }

// callers has one call for each way in which the Go client reaches the servers.
var callers = map[string]func(context.Context, *client.Client) error{
	"read": func(ctx context.Context, c *client.Client) error {
		return errorOf(c.Table("temp").Exist(ctx, []byte("h"), nil))
	},
	"write": func(ctx context.Context, c *client.Client) error {
		return c.Table("temp").Set(ctx, []byte("h"), nil, nil)
	},
	"groups": func(ctx context.Context, c *client.Client) error { return errorOf(c.Table("temp").Groups(ctx)) },
	"meta call": func(ctx context.Context, c *client.Client) error {
		return errorOf(admin.New(c).ListNodes(ctx))
	},
	"meta command": func(ctx context.Context, c *client.Client) error {
		return errorOf(admin.New(c).BackupPlans(ctx))
	},
	"change": func(ctx context.Context, c *client.Client) error {
		return admin.New(c).SetEnvs(ctx, "temp", map[string]string{"business.info": "x"})
	},
	"doctor": func(ctx context.Context, c *client.Client) error {
		_, _, err := admin.New(c).Doctor(ctx, 0)
		return err
	},
}

func TestRevokedLoginIsDeniedWhicheverMetaServersAreDown(t *testing.T) {
	skip.IfShort(t)
	for _, down := range []string{
		"killed", "killed meta1", "killed meta2", "killed meta3", "killed meta1 meta2", "killed meta1 meta2 meta3",
		"silent meta1", "silent meta2", "silent meta3", "silent meta2 meta3",
	} {
		t.Run(down, func(t *testing.T) {
			virtual(t, cluster.Options{Metas: 3, Replicas: 1, Log: io.Discard}, func(t *testing.T, s *secured) {
				root, clients := s.withTable(t), map[string]*client.Client{}
				token := newToken(t, root, "ada")
				time.Sleep(time.Second) // until every meta server knows the token
				for name, call := range callers {
					clients[name] = s.withToken(t, func() string { return token })
					require.NoError(t, call(t.Context(), clients[name]), name)
				}
				changeAnywhere(t, root, acl.Change{Do: acl.DoDropUser, User: "ada"})
				time.Sleep(2 * time.Second)
				how, metas := strings.Fields(down)[0], strings.Fields(down)[1:]
				if how == "killed" {
					s.Kill(metas...)
				} else {
					s.PowerOff(metas...)
				}
				for name, call := range callers {
					if len(metas) == 3 && name != "read" && name != "write" {
						continue // no server is left that could reject the call
					}
					for attempt := range 5 { // the later ones meet open circuit breakers
						ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
						began := time.Now()
						err := call(ctx, clients[name])
						cancel()
						assert.ErrorIs(t, err, client.ErrDenied, "%s, attempt %d", name, attempt)
						assert.Less(t, time.Since(began), 5*time.Second, "%s, attempt %d", name, attempt)
					}
				}
			})
		})
	}
}

func (s *secured) withTable(t *testing.T) (root *client.Client) {
	root = s.as(t, cert.Root)
	o := admin.CreateOptions{Partitions: 2, Replicas: 1, Envs: map[string]string{"changes.keep": "600"}}
	_, err := admin.New(root).CreateTable(t.Context(), "temp", o)
	require.NoError(t, err)
	require.NoError(t, admin.New(root).WaitReady(t.Context(), "temp"))
	return root
}

func (s *secured) withToken(t *testing.T, token func() string) *client.Client {
	return cluster.Connect(t, s.Metas(), append(s.ClientOptions(),
		client.WithAuthority(filepath.Join(s.certs, cert.AuthorityFile)),
		client.WithToken(func(context.Context) (string, error) { return token(), nil }))...)
}

func TestRenewedTokenWorksAfterARejection(t *testing.T) {
	virtual(t, cluster.Options{Metas: 1, Replicas: 1, Log: io.Discard}, func(t *testing.T, s *secured) {
		root, write := s.withTable(t), callers["write"]
		var token atomic.Value
		token.Store(newToken(t, root, "ada"))
		c := s.withToken(t, func() string { return token.Load().(string) })
		require.NoError(t, write(t.Context(), c), "the replica server may not know the token yet")

		token.Store(newToken(t, root, "bob"))
		changeAnywhere(t, root, acl.Change{Do: acl.DoDropUser, User: "ada"})
		time.Sleep(2 * time.Second)
		require.NoError(t, write(t.Context(), c), "a token that is renewed in time fails no call")

		changeAnywhere(t, root, acl.Change{Do: acl.DoDropUser, User: "bob"})
		time.Sleep(2 * time.Second)
		for range 10 {
			require.ErrorIs(t, write(t.Context(), c), client.ErrDenied)
		}
		token.Store(newToken(t, root, "eve"))
		time.Sleep(2 * time.Second)
		require.NoError(t, write(t.Context(), c))
	})
}

func TestConsoleEndsARevokedSessionWhileAMetaServerIsDown(t *testing.T) {
	skip.IfShort(t)
	s := start(t, cluster.Options{Metas: 3, Replicas: 1, Log: io.Discard})
	root := s.as(t, cert.Root)
	pages := console.New(s.Metas(), filepath.Join(s.certs, cert.AuthorityFile))
	t.Cleanup(func() { pages.Close() })
	server := httptest.NewTLSServer(pages)
	t.Cleanup(server.Close)
	status := func(token string) int {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+console.API+"cluster", nil)
		require.NoError(t, err)
		r.Header.Set("Authorization", secrets.Bearer(token))
		resp, err := server.Client().Do(r)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		return resp.StatusCode
	}
	for _, down := range s.MetaNames() {
		user := "without-" + down
		token := newToken(t, root, user)
		s.until("the login works", func() bool { return status(token) == http.StatusOK })
		s.Stop(down)
		s.Eventually("the user is dropped", func() error {
			drop := acl.Change{Do: acl.DoDropUser, User: user}
			return errorOf(admin.New(root).MetaCommand(t.Context(), metacmd.AccessChange.Name, drop.Text()))
		})
		s.until("the session ends", func() bool { return status(token) == http.StatusUnauthorized })
		s.Restart(down)
		s.WaitReady()
	}
}
