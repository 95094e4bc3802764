// Package compat opens data directories of newer releases, which are refused.
package compat

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/ports"
)

const patience = 2 * time.Minute

// made makes a directory of a onebox with a table, once, and gives copies of it.
func made(t *testing.T) func() string {
	t.Helper()
	dir := t.TempDir()
	port := ports.Reserve(t, 4)
	b := start(t, dir, "--meta-port", strconv.Itoa(port), "--replica-port", strconv.Itoa(port+1))
	b.awaitReady(t)
	b.kill()
	return func() string {
		to := filepath.Join(t.TempDir(), "onebox")
		require.NoError(t, os.CopyFS(to, os.DirFS(dir)))
		return to
	}
}

// box is a onebox on a directory.
type box struct {
	cmd   *exec.Cmd
	ready chan struct{} // closed when it says so
	ended chan struct{}

	mu  sync.Mutex
	log bytes.Buffer
}

// Write takes the log of the process.
func (b *box) Write(text []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.log.Write(text)
}

func (b *box) logged() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.log.String()
}

func start(t *testing.T, dir string, more ...string) *box {
	t.Helper()
	b := &box{ready: make(chan struct{}), ended: make(chan struct{})}
	b.cmd = exec.Command(cluster.Binary(t), append([]string{"onebox", "--dir", dir, "--table", "kept:2"}, more...)...)
	b.cmd.Env = append(os.Environ(), "ARION_REPLICA_DISK_LOW_WATER=1MB")
	out, err := b.cmd.StdoutPipe()
	require.NoError(t, err)
	b.cmd.Stderr = b
	require.NoError(t, b.cmd.Start())
	go func() {
		said := make([]byte, len("READY"))
		if _, err := io.ReadFull(out, said); err == nil && string(said) == "READY" {
			close(b.ready)
		}
		_, _ = io.Copy(io.Discard, out)
		_ = b.cmd.Wait()
		close(b.ended)
	}()
	t.Cleanup(b.kill)
	return b
}

func (b *box) kill() {
	_ = b.cmd.Process.Kill()
	<-b.ended
}

func (b *box) awaitReady(t *testing.T) {
	t.Helper()
	select {
	case <-b.ready:
	case <-b.ended:
		t.Fatalf("it ended:\n%s", b.logged())
	case <-time.After(patience):
		b.kill()
		t.Fatalf("not ready after %v:\n%s", patience, b.logged())
	}
}

// awaitLine waits for a line of the log with a text in it. A server that cannot
// open one replica goes on with the others, so it need not end.
func (b *box) awaitLine(t *testing.T, part string) string {
	t.Helper()
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		ended := false
		select {
		case <-b.ended:
			ended = true
		default:
		}
		for _, line := range strings.Split(b.logged(), "\n") {
			if strings.Contains(line, part) {
				return line
			}
		}
		if ended {
			break
		}
	}
	b.kill()
	t.Fatalf("%q is not in the log:\n%s", part, b.logged())
	return ""
}

const newerFormat = 99

// TestNewerRefused: a file of a newer format is named with what it has, what this
// build knows, and what to do.
func TestNewerRefused(t *testing.T) {
	another := made(t)
	for _, file := range []string{
		"onebox.json",
		"meta1/node.json", "meta1/meta.json", "meta1/raft/settings.json",
		"replica1/node.json", "replica1/obeyed.json", "replica1/raft/settings.json", "replica1/shards/1.0.*/replica.json",
	} {
		t.Run(file, func(t *testing.T) {
			dir := another()
			found, err := filepath.Glob(filepath.Join(dir, filepath.FromSlash(file)))
			require.NoError(t, err)
			require.Len(t, found, 1)
			path := found[0]
			raise(t, path)
			before, err := os.ReadFile(path)
			require.NoError(t, err)
			b := start(t, dir)
			line := b.awaitLine(t, path+" has format 99")
			require.Contains(t, line, "this build knows")
			require.Contains(t, line, "release")
			after, err := os.ReadFile(path)
			require.NoError(t, err)
			require.Equal(t, string(before), string(after), "it stays as it is")
		})
	}
}

// raise gives a file of JSON a format of the future.
func raise(t *testing.T, path string) {
	raw, err := os.ReadFile(path)
	require.NoError(t, err)
	fields := map[string]any{}
	require.NoError(t, json.Unmarshal(raw, &fields))
	require.Contains(t, fields, "format")
	fields["format"] = newerFormat
	raw, err = json.Marshal(fields)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, raw, 0o644))
}
