// Package offline reads the data directory of a stopped node: records, raft log,
// and whether everything in it can be read. It writes nothing.
//
// A replica's state is its RocksDB database plus the tail of the raft log, which a server applies
// when it starts. This package applies nothing and shows the two apart (dump.go). verify.go checks
// each by itself; it does not compare a replica with those of other nodes.
package offline

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/arionkv/arion/cmd/arion/dirlock"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/raft/logread"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta"
	metaraft "github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/shard"
)

// Node is the directory of a stopped node.
type Node struct {
	Dir    string
	layout *disks.Layout
	locks  []*os.File
	models map[int32]setting.Model // of the tables, by id
}

// Open takes the directory of a node that is not running. A running one is
// refused: its files change underneath.
func Open(dir string) (*Node, error) {
	if _, err := os.Stat(filepath.Join(dir, identity.FileName)); err != nil {
		if matches := durable.Glob(dir, "*/"+identity.FileName); len(matches) > 0 {
			return nil,
				fmt.Errorf("%s contains several nodes; specify one, such as %s", dir, filepath.Dir(matches[len(matches)-1]))
		}
		return nil, fmt.Errorf("%s is not a node's data directory: %w", dir, err)
	}
	layout, err := disks.Read(dir)
	if err != nil {
		return nil, err
	}
	n := &Node{Dir: dir, layout: layout}
	// A node of a onebox is locked by the lock of the onebox. If dir is a symbolic link, the onebox
	// may be above the link, where Join leads, or above its target, where the kernel does.
	for _, path := range []string{filepath.Join(dir, dirlock.FileName), filepath.Join(dir, "..", dirlock.FileName), filepath.Clean(dir) + "/../" + dirlock.FileName} {
		if err := n.lock(path); err != nil {
			n.Close()
			return nil, err
		}
	}
	n.learnModels()
	return n, nil
}

// glob returns the paths on all disks of the node that match pattern, without the leftovers of moves.
func (n *Node) glob(pattern string) (paths []string) {
	for _, d := range n.layout.Disks() {
		paths = append(paths, slices.DeleteFunc(durable.Glob(d.Dir, pattern), func(path string) bool {
			p, _ := n.layout.Place(filepath.Base(filepath.Dir(path)))
			return p.Leftover == d.Tag
		})...)
	}
	return paths
}

// learnModels reads the tables' models, which are needed to decode keys, from the last state that
// the node received from the meta servers. A table missing there is assumed to have the model
// "records".
func (n *Node) learnModels() {
	n.models = map[int32]setting.Model{}
	told, _ := host.ReadObeyed(n.Dir)
	for _, t := range told.Tables {
		values, _ := setting.Parse(t.Envs) // what does not parse keeps its default here and in the server
		n.models[t.TableID] = values.Model
	}
}

// lock takes a shared flock on path, if the file exists. Several offline commands can thus run
// together, while a server, which needs the lock exclusively, cannot start until Close.
func (n *Node) lock(path string) error {
	file, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB); err != nil {
		file.Close()
		return fmt.Errorf("the node is running (%s is locked): stop it first", path)
	}
	n.locks = append(n.locks, file)
	return nil
}

// Close lets the node be started again.
func (n *Node) Close() {
	for _, f := range n.locks {
		f.Close()
	}
}

// replicas lists the replicas of the node, or the one that is named as
// table_id.shard.
func (n *Node) replicas(only string) ([]shard.Inspection, error) {
	var found []shard.Inspection
	for _, file := range n.glob(identity.ShardsDir + "/*/replica.json") {
		i, err := shard.Inspect(filepath.Dir(file))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", filepath.Dir(file), err)
		}
		if only == "" || only == fmt.Sprintf("%d.%d", i.TableID, i.Shard) {
			found = append(found, i)
		}
	}
	if only != "" && len(found) == 0 {
		return nil, fmt.Errorf("%s contains no replica of shard %s", n.Dir, only)
	}
	return found, nil
}

// groups returns the raft groups of this node's replicas of the shard named table_id.shard. For an
// empty name it returns the group 0, which logread.Each takes for all groups.
func (n *Node) groups(only string) ([]uint64, error) {
	if only == "" {
		return []uint64{0}, nil
	}
	replicas, err := n.replicas(only)
	var groups []uint64
	for _, r := range replicas {
		if !slices.Contains(groups, uint64(r.Group)) {
			groups = append(groups, uint64(r.Group))
		}
	}
	return groups, err
}

// groupNames maps raft groups to the names of their shards. It includes replicas in the trash,
// whose entries may still be in the log that all groups of the node share.
func (n *Node) groupNames() map[uint64]string {
	names := map[uint64]string{metaraft.ShardID: "meta"}
	for _, file := range n.glob("*/*/replica.json") {
		if i, err := shard.Inspect(filepath.Dir(file)); err == nil {
			names[uint64(i.Group)] = fmt.Sprintf("%d.%d", i.TableID, i.Shard)
		}
	}
	return names
}

// eachEntry hands the log entries of a shard, or of all, to f with the name of
// the shard.
func (n *Node) eachEntry(only string, from uint64, f func(name string, e logread.Entry) error) error {
	groups, err := n.groups(only)
	if err != nil {
		return err
	}
	dir, err := meta.RaftDir(n.Dir)
	if err != nil {
		return err
	}
	names := n.groupNames()
	for _, g := range groups {
		err := logread.Each(dir, g, from, func(e logread.Entry) error {
			name, known := names[e.Shard]
			if !known {
				name = fmt.Sprintf("group %x", e.Shard)
			}
			return f(name, e)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// eachRecord passes the rows of a replica's database to f in the order of their keys, without the
// engine's own bookkeeping. A replica that has not created its database yet has none.
func eachRecord(r shard.Inspection, f func(k, v []byte) error) error {
	if r.Engine == "" {
		return nil
	}
	db, err := rocks.OpenReadOnly(r.Engine)
	if err != nil {
		return err
	}
	defer db.Close()
	return db.Each(func(k, v []byte) error {
		if bytes.HasPrefix(k, engine.InternalPrefix) {
			return nil
		}
		return f(k, v)
	})
}

// errEnough stops a walk when Options.Limit is reached. done removes it from the result.
var errEnough = errors.New("enough")

func done(err error) error {
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}

// Options of the dumps.
type Options struct {
	Shard string // table_id.shard; empty = all
	Limit int    // 0 = no limit
	From  uint64 // first index of the log
	JSON  bool
	Quote func([]byte) string // how keys and values are printed
	Out   io.Writer
}
