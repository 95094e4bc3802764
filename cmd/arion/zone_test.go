package main

import (
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
)

func TestZoneComesFromTheLabelOfTheNode(t *testing.T) {
	api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") != "Bearer secret":
			http.Error(w, `{"kind": "Status", "message": "cannot get resource nodes"}`, http.StatusForbidden)
		case r.URL.Path == "/api/v1/nodes/labelled":
			_, _ = io.WriteString(w, `{"metadata": {"labels": {"topology.kubernetes.io/zone": "eu-1b", "rack": "7"}}}`)
		case r.URL.Path == "/api/v1/nodes/bare":
			_, _ = io.WriteString(w, `{"metadata": {}}`)
		default:
			_, _ = io.WriteString(w, "<html>")
		}
	}))
	defer api.Close()
	host, port, err := net.SplitHostPort(api.Listener.Addr().String())
	require.NoError(t, err)
	t.Setenv("KUBERNETES_SERVICE_HOST", host)
	t.Setenv("KUBERNETES_SERVICE_PORT", port)
	dir := t.TempDir()
	file := filepath.Join(dir, "zone.json")
	write := func(name string, content []byte) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	run := func(args ...string) error {
		cmd := newKubernetesZone()
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		cmd.SetArgs(append(args, file, "--account", dir))
		return cmd.Execute()
	}
	require.ErrorContains(t, run("labelled"), "service account")
	write("ca.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: api.Certificate().Raw}))
	write("token", []byte("wrong"))
	require.ErrorContains(t, run("labelled"), "403 Forbidden: cannot get resource nodes")
	write("token", []byte("secret\n"))
	require.ErrorContains(t, run("garbled"), "invalid character")
	require.NoFileExists(t, file)

	for want, args := range map[string][]string{"eu-1b": {"labelled"}, "7": {"labelled", "--label", "rack"}, "": {"bare"}} {
		require.NoError(t, run(args...))
		cfg, err := config.Load(file, nil)
		require.NoError(t, err)
		require.Equal(t, want, cfg.Node.Zone)
	}
}
