package chaos

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// A scene is a cluster of three replica servers on hosts of their own, with one table of one shard.
// Nothing is balanced, so leaders stay where a test puts them.
type scene struct {
	*cluster.Networked
	t     *testing.T
	view  View
	table *client.Table
	info  admin.Table
}

const sceneTable = "scene"

func newScene(t *testing.T, n *cluster.Networked) *scene {
	s := &scene{Networked: n, t: t}
	s.view = View{System: n, Admin: admin.New(cluster.Connect(t, n.Metas(), client.WithDialer(n.Dial)))}
	s.table = cluster.Connect(t, n.Metas(), client.WithDialer(n.Dial)).Table(sceneTable)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	_, err := s.view.Admin.SetLevel(ctx, admin.LevelSteady)
	require.NoError(t, err)
	_, err = s.view.Admin.CreateTable(ctx, sceneTable, admin.CreateOptions{Partitions: 256, Envs: map[string]string{setting.Shards: "1"}})
	require.NoError(t, err)
	require.NoError(t, s.view.Admin.WaitReady(ctx, sceneTable))
	s.info, err = s.view.Admin.GetTable(ctx, sceneTable)
	require.NoError(t, err)
	return s
}

// newLossyScene is newScene for a test that drops packets.
func newLossyScene(t *testing.T) *scene {
	n := cluster.StartNetworked(t, cluster.ProcessOptions{})
	if !n.CanDrop() {
		t.Skip("needs nftables")
	}
	return newScene(t, n)
}

func (s *scene) must(errs ...error) {
	s.t.Helper()
	require.NoError(s.t, errors.Join(errs...))
}

// await waits for a condition, and returns how long that took.
func (s *scene) await(what string, check func() error) time.Duration {
	s.t.Helper()
	began := time.Now()
	cluster.Eventually(s.t, patience, what, check)
	return time.Since(began).Round(10 * time.Millisecond)
}

// leader waits until the shard has one.
func (s *scene) leader() (l Leader) {
	s.await("a leader", func() error {
		leaders := s.view.Leaders(s.t.Context())
		if len(leaders) == 0 {
			return errors.New("there is none")
		}
		l = leaders[0]
		return nil
	})
	return l
}

// others lists the replica servers except for some.
func (s *scene) others(except ...string) []string {
	return slices.DeleteFunc(s.Replicas(), func(name string) bool { return slices.Contains(except, name) })
}

// replica returns what a server says of its replica, which is nothing if it does not answer.
func (s *scene) replica(name string) *arion.ReplicaReport {
	if status := s.view.Status(s.t.Context())[name]; status != nil && len(status.Replicas) > 0 {
		return status.Replicas[0]
	}
	return &arion.ReplicaReport{}
}

// shell runs a command of the program, and returns its output whatever its exit status.
func (s *scene) shell(format string, args ...any) (string, error) {
	return runArion(s.t, append([]string{"--meta", s.Metas()[0], "--yes"}, strings.Fields(fmt.Sprintf(format, args...))...)...)
}

// operate runs a command that must succeed.
func (s *scene) operate(format string, args ...any) {
	s.t.Helper()
	said, err := s.shell(format, args...)
	require.NoError(s.t, err, said)
}

// awaitOutput repeats a command until its output has a text.
func (s *scene) awaitOutput(command, text string) time.Duration {
	s.t.Helper()
	return s.await(fmt.Sprintf("%q from %s", text, command), func() error {
		said, _ := s.shell("%s", command)
		if strings.Contains(said, text) {
			return nil
		}
		time.Sleep(200 * time.Millisecond) // each look starts a process
		return fmt.Errorf("it says %s", said)
	})
}

// incompressible returns a value that takes its full size on the disk and in a snapshot.
func incompressible(size int) []byte {
	value := make([]byte, size)
	_, _ = rand.Read(value) // never fails
	return value
}

// write overwrites one record, and gives up soon.
func (s *scene) write(size int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	return s.table.Set(ctx, []byte("written"), nil, incompressible(size))
}

// awaitWrite returns how long it takes until a write succeeds.
func (s *scene) awaitWrite(size int) time.Duration {
	s.t.Helper()
	return s.await("a write", func() error { return s.write(size) })
}

// fill stores so many records, each in a log entry of its own.
func (s *scene) fill(records, size int) {
	for i := range records {
		s.await("a record", func() error {
			return s.table.Set(s.t.Context(), []byte(strconv.Itoa(size)), []byte(strconv.Itoa(i)), incompressible(size))
		})
	}
}

// keepWriting writes at intervals, until the test ends or stop is called. stop returns the longest
// time without an acknowledged write.
func (s *scene) keepWriting(size int, interval time.Duration) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var longest time.Duration
	var writer sync.WaitGroup
	writer.Go(func() {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for last := time.Now(); ctx.Err() == nil; <-tick.C {
			err := s.write(size)
			if longest = max(longest, time.Since(last)); err == nil {
				last = time.Now()
			}
		}
	})
	s.t.Cleanup(writer.Wait)
	return func() time.Duration {
		cancel()
		writer.Wait()
		return longest.Round(10 * time.Millisecond)
	}
}
