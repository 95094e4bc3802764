package trust

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/meta/commands"
	"github.com/arionkv/arion/test/cluster"
)

// Text commands and HTTP paths are asked about as calls are.
func TestCommandsAndPaths(t *testing.T) {
	s := start(t, cluster.Options{Metas: 1, Replicas: 1})
	root, nobody, reader := s.as(t, cert.Root), s.as(t, "nobody"), s.as(t, "reader")
	ctx, meta := context.Background(), s.Metas()[0]
	change(t, root, meta, acl.Change{Do: acl.DoGrant, User: "reader", Role: "reader", Tables: "*"})
	replica := s.Addr(s.Replicas()[0])
	s.Eventually("the node knows the rules", func() error {
		text, err := admin.New(reader).RemoteCommand(ctx, replica, "server-info")
		if err == nil && strings.HasPrefix(text, "error: ") {
			err = errors.New(text)
		}
		return err
	})
	for _, addr := range []string{meta, replica} {
		help, err := admin.New(root).RemoteCommand(ctx, addr, "help")
		require.NoError(t, err)
		tried := 0
		for line := range strings.Lines(help) {
			name := strings.Fields(line)[0]
			text, err := admin.New(nobody).RemoteCommand(ctx, addr, name)
			require.NoError(t, err)
			require.Contains(t, text, "error: the user nobody lacks the right", name)
			if commands.Rights(name) != acl.List {
				text, err = admin.New(reader).RemoteCommand(ctx, addr, name)
				require.NoError(t, err)
				require.Contains(t, text, "error: the user reader lacks the right", name)
			}
			tried++
		}
		require.Greater(t, tried, 10)
		for path, want := range map[string][3]int{ // nobody, reader, root
			"/readyz": {200, 200, 200}, "/metrics": {403, 200, 200}, "/configs": {403, 200, 200},
			"/debug/pprof/cmdline": {403, 403, 200}, "/updateConfig?log.level=error": {403, 403, 200}, "/nosuch": {403, 404, 404},
		} {
			for i, c := range []*client.Client{nobody, reader, root} {
				resp, err := c.HTTPGet(ctx, addr, path)
				require.NoError(t, err)
				resp.Body.Close()
				require.Equal(t, want[i], resp.StatusCode, "%s by %d", path, i)
			}
		}
		resp, err := http.Get("http://" + addr + "/metrics")
		require.NoError(t, err)
		resp.Body.Close()
		require.Equal(t, http.StatusForbidden, resp.StatusCode, "without TLS")
	}
}

// The raft port speaks to nodes of the cluster alone.
func TestRaftPort(t *testing.T) {
	s := start(t, cluster.Options{Metas: 1, Replicas: 1})
	foreign := &secured{}
	foreign.certs, foreign.authority = authority(t)
	raft, err := config.RaftAddressOf(s.Addr(s.Replicas()[0]))
	require.NoError(t, err)
	for name, dir := range map[string]string{
		"plain": "", "client": s.issue(t, "ada", false), "other authority": foreign.issue(t, "replica1", true),
	} {
		nc, err := net.Dial("tcp", raft)
		require.NoError(t, err)
		var c io.ReadWriter = nc
		if dir != "" {
			store, err := cert.Open(dir)
			require.NoError(t, err)
			mine := store.Client()
			c = tls.Client(nc, &tls.Config{InsecureSkipVerify: true, GetClientCertificate: mine.GetClientCertificate})
		}
		_, _ = c.Write(make([]byte, 64)) // it may be refused already
		require.NoError(t, nc.SetReadDeadline(time.Now().Add(patience)))
		_, err = io.Copy(io.Discard, c)
		var timeout net.Error
		require.False(t, errors.As(err, &timeout) && timeout.Timeout(), "%s is not turned away", name)
		nc.Close()
	}
}

// A running cluster goes over to certificates node by node, and writes go on.
func TestSwitchOn(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		s := &secured{}
		s.certs, s.authority = authority(t)
		configs := map[string]*config.Config{}
		s.Cluster = w.Start(cluster.Options{Metas: 3, Replicas: 3, Change: func(name string, c *config.Config) { configs[name] = c }})
		ctx := context.Background()
		plain := s.Connect()
		_, err := admin.New(plain).CreateTable(ctx, "temp", admin.CreateOptions{Partitions: 4})
		require.NoError(t, err)

		n := 0
		write := func(c *client.Client) {
			n++
			key := []byte(fmt.Sprint(n))
			require.NoError(t, c.Table("temp").Set(ctx, key, nil, key))
			got, err := c.Table("temp").Get(ctx, []byte("1"), nil)
			require.NoError(t, err)
			require.Equal(t, "1", string(got))
		}
		write(plain)
		for _, mode := range []string{config.TLSAccept, config.TLSSend, config.TLSRequire} {
			if mode == config.TLSRequire { // before anybody is asked for rights
				change(t, plain, s.Metas()[0], acl.Change{Do: acl.DoGrant, User: acl.Anonymous, Role: "writer", Tables: "temp"})
			}
			for _, name := range s.Names() {
				configs[name].TLS = config.TLS{Certs: s.issue(t, name, true), Mode: mode}
				s.Stop(name)
				s.Restart(name)
				s.WaitReady()
				write(plain)
			}
		}
		write(s.as(t, cert.Root))
		_, err = admin.New(plain).RemoteCommand(ctx, s.Metas()[0], "access.show")
		require.NoError(t, err)
		require.ErrorIs(t, admin.New(plain).DropTable(ctx, "temp", admin.DropOptions{}), client.ErrDenied)
	})
}

// A certificate that is renewed serves without a restart, and one that nobody knows never.
func TestForeignClient(t *testing.T) {
	s := start(t, cluster.Options{Metas: 1, Replicas: 1})
	foreign := &secured{}
	foreign.certs, foreign.authority = authority(t)
	dir := foreign.issue(t, cert.Root, false)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, err := client.Open(ctx, s.Metas(), client.WithCertificate(dir))
	require.ErrorIs(t, err, client.ErrUnavailable)
	// Believing the servers does not help.
	ours, err := os.ReadFile(filepath.Join(s.certs, cert.AuthorityFile))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, cert.AuthorityFile), ours, 0o600))
	ctx, cancel = context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, err = client.Open(ctx, s.Metas(), client.WithCertificate(dir))
	require.Error(t, err)
}

// A server keeps the name of its certificate: another server cannot take its place.
func TestNodeKeepsItsName(t *testing.T) {
	s := &secured{}
	s.certs, s.authority = authority(t)
	configs := map[string]*config.Config{}
	s.Cluster = cluster.Start(t, cluster.Options{Metas: 1, Replicas: 1, Change: func(name string, c *config.Config) {
		c.TLS.Certs, configs[name] = s.issue(t, name, true), c
	}})
	replica := s.Replicas()[0]
	ready := func() string {
		resp, err := http.Get("http://" + s.Addr(replica) + "/readyz")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return string(text)
	}
	for _, tc := range []struct{ cert, says string }{{"other", `the certificate of "` + replica}, {replica, "ok"}} {
		s.Stop(replica)
		configs[replica].TLS.Certs = s.issue(t, tc.cert, true)
		s.Restart(replica)
		s.Eventually(tc.says, func() error {
			if text := ready(); !strings.Contains(text, tc.says) {
				return errors.New(text)
			}
			return nil
		})
	}
}
