package chaos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/raft/wal"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/skip"
)

// copyTree copies the directory of a server as an operator would, while the server runs or not. A raft log that
// changes meanwhile can be copied with a hole or without a segment. No server starts on that, so it is copied again.
func copyTree(t *testing.T, from, to string) {
	t.Helper()
	cluster.Eventually(t, patience, "a copy with a readable raft log", func() error {
		require.NoError(t, os.RemoveAll(to))
		_ = exec.Command("cp", "-r", from, to).Run() // files that go away meanwhile are no reason to stop
		log, err := wal.OpenReadOnly(raftLogOf(t, to))
		if err != nil {
			return err
		}
		return log.Close()
	})
}

// raftLogOf returns where the raft log lies in the directory of a server.
func raftLogOf(t *testing.T, dir string) string {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(dir, "raft/host/*/log"))
	require.NoError(t, err)
	require.Len(t, logs, 1)
	return logs[0]
}

// putBack replaces a server's directory by a copy.
func putBack(t *testing.T, copied, dir string) {
	t.Helper()
	require.NoError(t, os.RemoveAll(dir))
	copyTree(t, copied, dir)
}

// olderCopy is a way in which a server gets a directory that it had before.
type olderCopy struct {
	name string
	// running: the copy is made while the server runs. killed: the server does not
	// end politely before the copy is put back.
	running, killed bool
	starts          int // of the copy
}

var olderCopies = []olderCopy{
	{name: "of a stopped server", starts: 1},
	{name: "of a stopped server, started twice", starts: 2},
	{name: "of a running server", running: true, starts: 1},
	{name: "of a running server that was killed", running: true, killed: true, starts: 2},
}

// An older copy of a replica server's directory is put back, while only one other server
// has what was written since, and that one is away. The server must not speak for what
// it has forgotten: nothing acknowledged is lost, and the replicas are equal in the end.
func TestOlderCopies(t *testing.T) {
	skip.IfShort(t)
	for _, o := range olderCopies {
		t.Run(o.name, func(t *testing.T) { o.run(t) })
	}
}

func (o olderCopy) run(t *testing.T) {
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Env: []string{giveUp}})
	c := cluster.Connect(t, p.Metas())
	v := View{System: p, Admin: admin.New(c)}
	ledger := NewLedger(makeTable(t, c, "copies", partitions), 16)
	loadUntil(t, ledger, 300, nil)

	const name, knows, lags = "replica1", "replica2", "replica3"
	dir, copied := filepath.Join(p.Dir, name), filepath.Join(t.TempDir(), "copy")
	if o.running {
		copyTree(t, dir, copied)
	} else {
		require.NoError(t, p.Stop(name))
		copyTree(t, dir, copied)
		require.NoError(t, p.Restart(name))
	}
	require.NoError(t, p.Stop(lags))
	loadUntil(t, ledger, 500, nil)
	if o.killed {
		awaitReport(t, c, p.Addr(name))
		require.NoError(t, p.Kill(name))
	} else {
		require.NoError(t, p.Stop(name))
	}
	require.NoError(t, p.Kill(knows))

	putBack(t, copied, dir)
	require.NoError(t, p.Restart(lags))
	for range o.starts {
		require.NoError(t, p.Restart(name))
	}
	cluster.Eventually(t, patience, "the server to see that it runs on an older copy", func() error {
		if failed := v.failed(t, name); len(failed) != partitions {
			return fmt.Errorf("out of service are only: %v", failed)
		}
		return nil
	})
	require.Empty(t, v.Leaders(context.Background()))

	require.NoError(t, p.Restart(knows))
	require.NoError(t, ledger.Verify(context.Background()))
	v.healed(t, name)
	agreed(t, v)
	require.NoError(t, ledger.Verify(context.Background()))
}

// All replica servers are put back from copies of one evening, the metas are not. Nothing
// serves until an operator says so; then everything is as it was that evening.
func TestAllServersPutBack(t *testing.T) {
	skip.IfShort(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Env: []string{giveUp}})
	c := cluster.Connect(t, p.Metas())
	v := View{System: p, Admin: admin.New(c)}
	table := makeTable(t, c, "copies", partitions)
	evening := NewLedger(table, 16)
	loadUntil(t, evening, 500, nil)
	copied := t.TempDir()
	stopAll := func(kill bool) {
		for _, name := range p.Replicas() {
			if kill {
				require.NoError(t, p.Kill(name))
			} else {
				require.NoError(t, p.Stop(name))
			}
		}
	}
	stopAll(true) // much of the data is in the raft logs only
	for _, name := range p.Replicas() {
		copyTree(t, filepath.Join(p.Dir, name), filepath.Join(copied, name))
	}
	require.NoError(t, p.StartAll())
	for i := range 100 {
		require.NoError(t, table.Set(context.Background(), []byte("since"), fmt.Append(nil, i), []byte("v")))
	}
	stopAll(false)
	for _, name := range p.Replicas() {
		putBack(t, filepath.Join(copied, name), filepath.Join(p.Dir, name))
	}
	require.NoError(t, p.StartAll())
	cluster.Eventually(t, patience, "a plan", func() error { return v.command("shard.recover", "last written at", "all") })
	require.NoError(t, v.command("repair.status", "older copy"))
	require.Empty(t, v.Leaders(context.Background()))
	v.recoverAll(t)
	require.NoError(t, evening.Verify(context.Background()))
	cluster.Eventually(t, patience, "all replicas", func() error { return v.Whole(context.Background(), partitions, copies) })
	agreed(t, v)
	require.NoError(t, evening.Verify(context.Background()))
}

// A copy of a server's directory is started beside the server, and gets nothing. The
// server goes on.
func TestCopyBesideTheServer(t *testing.T) {
	skip.IfShort(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Env: []string{giveUp}})
	c := cluster.Connect(t, p.Metas())
	v := View{System: p, Admin: admin.New(c)}
	ledger := NewLedger(makeTable(t, c, "copies", partitions), 16)
	loadUntil(t, ledger, 300, nil)
	clone := filepath.Join(t.TempDir(), "clone")
	copyTree(t, filepath.Join(p.Dir, "replica1"), clone)
	settings, err := os.ReadFile(filepath.Join(p.Dir, "replica1.toml"))
	require.NoError(t, err)
	listen := ports.Address(t)
	text := strings.ReplaceAll(string(settings), p.Addr("replica1"), listen)
	text = strings.ReplaceAll(text, filepath.Join(p.Dir, "replica1"), clone)
	path := filepath.Join(t.TempDir(), "clone.toml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	launch.Start(t, exec.Command(cluster.Binary(t), "replica", "--config", path))

	cluster.Eventually(t, patience, "the copy to be refused", func() error {
		resp, err := http.Get("http://" + listen + "/readyz")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		said, err := io.ReadAll(resp.Body)
		if err == nil && !strings.Contains(string(said), "is already running at "+p.Addr("replica1")) {
			err = fmt.Errorf("it says %s", said)
		}
		return err
	})
	loadUntil(t, ledger, 300, nil)
	require.NoError(t, ledger.Verify(context.Background()))
	cluster.Eventually(t, patience, "all replicas", func() error { return v.Whole(context.Background(), partitions, copies) })
	agreed(t, v)
	require.NotContains(t, p.Log("replica2")+p.Log("replica3"), "cannot reach another server's raft port",
		"the server was never cut off from the others")
}

// A server that is killed again and again while the metas are away is still itself when
// they return.
func TestKilledWhileTheMetasAreAway(t *testing.T) {
	skip.IfShort(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Env: []string{giveUp}})
	c := cluster.Connect(t, p.Metas())
	v := View{System: p, Admin: admin.New(c)}
	ledger := NewLedger(makeTable(t, c, "copies", partitions), 16)
	loadUntil(t, ledger, 300, nil)
	require.NoError(t, p.Kill("meta1"))
	settings := filepath.Join(p.Dir, "replica1.toml")
	for range 5 {
		require.NoError(t, p.Kill("replica1"))
		server := launch.Start(t, exec.Command(cluster.Binary(t), "replica", "--config", settings))
		cluster.Eventually(t, patience, "an answer", func() error {
			conn, err := net.Dial("tcp", p.Addr("replica1"))
			if err == nil {
				conn.Close()
			}
			return err
		})
		server.End(syscall.SIGKILL)
	}
	require.NoError(t, p.StartAll())
	cluster.Eventually(t, patience, "all replicas", func() error { return v.Whole(context.Background(), partitions, copies) })
	require.NotContains(t, p.Log("meta1"), "older copy")
	require.NoError(t, ledger.Verify(context.Background()))
	agreed(t, v)
}

// spoil changes a record in the database of a stopped replica, behind everybody's back.
func spoil(t *testing.T, dir string) {
	t.Helper()
	i, err := shard.Inspect(dir)
	require.NoError(t, err)
	opener, err := rocks.NewOpener(rocks.DefaultConfig())
	require.NoError(t, err)
	defer opener.Close()
	db, err := opener.Open(i.Engine, engine.Options{MustExist: true})
	require.NoError(t, err)
	it, err := db.NewIter(engine.IterOptions{Upper: engine.InternalPrefix})
	require.NoError(t, err)
	var page engine.Page
	require.NoError(t, it.Next(1, 1, &page))
	it.Close()
	stored := bytes.Clone(page.Value(0))
	stored[len(stored)-1] ^= 1
	var b engine.Batch
	b.Put(page.Key(0), stored)
	require.NoError(t, db.Apply(&b))
	require.NoError(t, db.Close())
}

// A replica that holds something else than the others is found and replaced.
func TestReplicaThatDiffers(t *testing.T) {
	skip.IfShort(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Env: []string{giveUp}})
	c := cluster.Connect(t, p.Metas())
	v := View{System: p, Admin: admin.New(c)}
	ledger := NewLedger(makeTable(t, c, "copies", partitions), 16)
	loadUntil(t, ledger, 500, nil)
	require.NoError(t, p.Stop("replica1"))
	dirs, err := filepath.Glob(filepath.Join(p.Dir, "replica1/shards/*"))
	require.NoError(t, err)
	require.Len(t, dirs, partitions)
	spoil(t, dirs[0])
	require.NoError(t, p.Restart("replica1"))
	cluster.Eventually(t, patience, "all replicas", func() error { return v.Whole(context.Background(), partitions, copies) })

	// It would be compared within a minute; this asks for it now.
	for _, name := range p.Replicas() {
		_, err := v.Admin.RemoteCommand(context.Background(), p.Addr(name), "replica.compare")
		require.NoError(t, err)
	}
	cluster.Eventually(t, patience, "the difference to be found", func() error {
		if !strings.Contains(p.Log("meta1"), "does not hold the same records") {
			return errors.New("the metas have not noticed")
		}
		return nil
	})
	cluster.Eventually(t, patience, "all replicas", func() error { return v.Whole(context.Background(), partitions, copies) })
	agreed(t, v)
	require.NoError(t, ledger.Verify(context.Background()))
}
