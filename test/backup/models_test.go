package backup_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/kv/setting"
)

// putBin writes a record as Aerospike's clients do, to whoever takes it.
func (f *fixture) putBin(table, key string, value string) {
	f.Helper()
	field := func(kind byte, data string) string {
		return string(binary.BigEndian.AppendUint32(nil, uint32(len(data)+1))) + string(kind) + data
	}
	digest := fmt.Sprintf("%-20s", key)
	op := "\x02\x03\x00\x04" + "name" + value
	body := "\x16\x00\x01\x00\x00\x00" + strings.Repeat("\x00", 12) + "\x00\x03\x00\x01" +
		field(0, table) + field(1, "people") + field(4, digest) + string(binary.BigEndian.AppendUint32(nil, uint32(len(op)))) + op
	header := binary.BigEndian.AppendUint64(nil, 2<<56|3<<48|uint64(len(body)))
	f.c.Eventually("written record", func() error {
		for _, name := range f.c.Replicas() {
			c, err := net.Dial("tcp", f.c.Addr(name))
			if err != nil {
				return err
			}
			defer c.Close()
			if err := c.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
				return err
			}
			if _, err := c.Write(append(header, body...)); err != nil {
				return err
			}
			answer := make([]byte, 14)
			if _, err := io.ReadFull(c, answer); err != nil {
				return err
			}
			if answer[13] == 0 {
				return nil
			}
			err = fmt.Errorf("result %d", answer[13])
			if name == f.c.Replicas()[len(f.c.Replicas())-1] {
				return err
			}
		}
		return nil
	})
}

// putOrdered writes a record as Oxia's clients do.
func (f *fixture) putOrdered(table, key, value string) {
	f.Helper()
	f.c.Eventually("written record", func() error {
		cc, err := grpc.NewClient(f.c.Addr(f.c.Replicas()[0]), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return err
		}
		defer cc.Close()
		s, err := wire.NewOxiaClientClient(cc).GetShardAssignments(f.ctx, &wire.ShardAssignmentsRequest{Namespace: table})
		if err != nil {
			return err
		}
		told, err := s.Recv()
		if err != nil {
			return err
		}
		place := told.Namespaces[table].Assignments[0]
		leader, err := grpc.NewClient(place.Leader, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return err
		}
		defer leader.Close()
		_, err = wire.NewOxiaClientClient(leader).Write(f.ctx, &wire.WriteRequest{Shard: &place.Shard, Puts: []*wire.PutRequest{{Key: key, Value: []byte(value)}}})
		return err
	})
}

// dump copies a table through its changes, whatever its records are.
func (f *fixture) dump(table string) map[string]string {
	f.Helper()
	var follower *client.Changes
	f.c.Eventually("changes are kept", func() (err error) {
		follower, err = f.admin.Client().Table(table).Changes(f.ctx, client.ChangesOptions{Copy: true})
		return err
	})
	defer follower.Close()
	all := map[string]string{}
	for follower.Until().IsZero() {
		c, err := follower.Next()
		require.NoError(f, err)
		if c.Kind == client.ChangePut {
			text := fmt.Sprintf("%s %s %v", c.Value, c.Set, c.Expires)
			for _, b := range c.Bins {
				text += fmt.Sprintf(" %s=%s", b.Name, b.Value)
			}
			all[string(c.HashKey)+"/"+string(c.SortKey)] = text
		}
	}
	return all
}

// TestModels: tables for the clients of Oxia and of Aerospike are followed, saved and restored
// like all others, also to a moment after the backup.
func TestModels(t *testing.T) {
	f := start(t)
	put := map[string]func(table, key, value string){
		"ordered": f.putOrdered, "bins": f.putBin,
		"records": func(table, k, v string) {
			require.NoError(t, f.admin.Client().Table(table).SetTTL(f.ctx, []byte(k), []byte("s"), []byte(v), time.Hour))
		},
	}
	for model := range put {
		partitions := 2
		if model == "ordered" {
			partitions = 1
		}
		_, err := f.admin.CreateTable(f.ctx, model, admin.CreateOptions{Partitions: partitions, Replicas: 3, Envs: map[string]string{
			setting.ModelName: model, setting.KeepChanges: "600", "changes.archive": "file:models",
		}})
		require.NoError(t, err)
	}
	for model := range put {
		require.NoError(t, f.admin.WaitReady(f.ctx, model))
		put[model](model, "a", "before")
		require.Len(t, f.dump(model), 1, model)
	}
	b := f.backup("all", "file:models")
	require.Empty(t, b.Last.Error)
	want := map[string]map[string]string{}
	for model := range put {
		put[model](model, "a", "after")
		put[model](model, "b", "after")
		want[model] = f.dump(model)
		require.Len(t, want[model], 2, model)
		require.Contains(t, fmt.Sprint(want[model]), "after", model)
	}
	now := time.Now().Add(100 * time.Millisecond) // the clocks of shards are the leaders'
	for model := range put {
		f.c.Eventually("archived changes", func() error {
			if r := f.reach("file:models", b.Last.ID, model); r.UntilMS < now.UnixMilli() {
				return fmt.Errorf("archived: %+v", r)
			}
			return nil
		})
		_, err := f.command("backup.restore", "file:models", b.Last.ID, model, model+"2", fmt.Sprintf("until=%d", now.UnixMilli()), "replicas=-")
		require.NoError(t, err)
	}
	for model := range put {
		f.c.Eventually("restored table", func() error { return f.admin.WaitReady(f.ctx, model+"2") })
		require.Equal(t, want[model], f.dump(model+"2"))
		put[model](model+"2", "c", "new") // it goes on
		require.Len(t, f.dump(model+"2"), 3, model)
	}
}
