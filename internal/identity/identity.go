// Package identity keeps who a node is: a generated id that outlives restarts
// and address changes, and the lives that its directory has had, by which an older
// copy of the directory is recognised.
//
// The id belongs to the data beside it. A directory that lost its data has lost
// its identity too, so a wiped node joins the cluster as a new one and can never
// speak in raft under the replica ids of its former life.
package identity

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/headroom"
)

// FileName is the identity file inside a node's directory.
const FileName = "node.json"

// Format is the version of the node directory that this build reads and writes.
// 1: node.json, raft/, shards/.
const Format = 1

// DisksFormat is that of a directory whose node has further disks, which are listed in DisksFile.
// A build that does not know it would take the replicas on them for lost.
const DisksFormat = 2

// DisksFile is described in package disks.
const DisksFile = "disks.json"

// Node roles as they stand in the file.
const (
	RoleMeta    = "meta"
	RoleReplica = "replica"
)

// Identity is the content of node.json.
type Identity struct {
	Format int    `json:"format"`
	NodeID ID     `json:"node_id"`
	Role   string `json:"role"`
	// Boot increases with each start, so that gossip can order the processes of a node. It is the
	// start time in Unix seconds, or the previous value plus one if that is larger. A plain counter
	// would go back when the directory is restored from an older copy.
	Boot    int64  `json:"boot"`
	Cluster string `json:"cluster"` // cluster name given at the first start
	Created string `json:"created"` // RFC 3339, for people only
	Lives   Lives  `json:"lives"`
	Heard   ID     `json:"heard,omitzero"` // number of the last life that the metas have accepted; 0: none

	env env.Env // draws the numbers of lives
}

// Life is the number of the present life.
func (id Identity) Life() int64 { return id.Lives[len(id.Lives)-1].Number }

// ID is a node id: 63 random bits, never 0. Its text form is 16 hex digits.
type ID int64

// String returns the 16 hex digits of the id.
func (id ID) String() string { return fmt.Sprintf("%016x", int64(id)) }

// MarshalText writes the hex form.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText reads the hex form.
func (id *ID) UnmarshalText(b []byte) error {
	v, err := strconv.ParseInt(string(b), 16, 64)
	if err != nil || v <= 0 {
		return fmt.Errorf("node id %q is not a positive 63-bit hex number", b)
	}
	*id = ID(v)
	return nil
}

// Open reads the identity of dir, or makes one at the first start. dir is created
// when missing. Before anybody hears of this start, Begin must record it.
func Open(dir, role, cluster string) (Identity, error) { return OpenIn(env.Env{}, dir, role, cluster) }

// OpenIn is Open with the random source of e.
func OpenIn(e env.Env, dir, role, cluster string) (Identity, error) {
	if err := durable.MkdirAll(dir, 0o755); err != nil {
		return Identity{}, fmt.Errorf("node directory: %w", err)
	}
	path := filepath.Join(dir, FileName)
	id, err := read(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if id, err = fresh(e, dir, role, cluster); err == nil {
			err = write(path, id)
		}
	case err == nil:
		err = id.check(path, role, cluster)
	}
	if err != nil {
		return Identity{}, err
	}
	id.env, id.Boot = e, max(id.Boot+1, time.Now().Unix())
	return id, nil
}

// Check returns the error with which Open would refuse the identity in dir, if there is one. It
// writes nothing.
func Check(dir, role, cluster string) error {
	path := filepath.Join(dir, FileName)
	id, err := read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return id.check(path, role, cluster)
}

// Peek returns the identity in dir, or the zero Identity if no server has run there. It writes nothing.
func Peek(dir string) (Identity, error) {
	id, err := read(filepath.Join(dir, FileName))
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, nil
	}
	return id, err
}

// Begin records a new life of the node; log is the position of the end of its raft
// log.
func (id Identity) Begin(dir string, log uint64) (Identity, error) {
	id.Lives = id.Lives.begin(Life{Number: int64(newID(id.env)), Log: log}, int64(id.Heard))
	return id, write(filepath.Join(dir, FileName), id)
}

// Accepted records that the metas know the present life: they ask for no earlier one
// from now on.
func (id Identity) Accepted(dir string) error {
	id.Heard = ID(id.Life())
	return write(filepath.Join(dir, FileName), id)
}

func read(path string) (Identity, error) {
	raw, err := fsys.ReadFile(path)
	if err != nil {
		return Identity{}, err
	}
	var id Identity
	if err := json.Unmarshal(raw, &id); err != nil {
		return Identity{}, fmt.Errorf("%s is damaged (%w): restore it, or remove the whole node directory to join as a new node", path, err)
	}
	return id, nil
}

// check refuses a directory that belongs to somebody else or to a newer build.
func (id Identity) check(path, role, cluster string) error {
	switch {
	case id.Format > DisksFormat:
		return fmt.Errorf(
			"%s has format %d, but this build supports formats up to %d: start the node with the newer release", path,
			id.Format, DisksFormat)
	case id.Format < 1:
		return fmt.Errorf("%s has invalid format %d (the minimum is 1)", path, id.Format)
	case id.NodeID <= 0:
		return fmt.Errorf("%s has no node id", path)
	case id.Role != role:
		return fmt.Errorf(
			"%s belongs to a %s server, not to a %s server: correct node.dir so that each server uses its own directory", path,
			id.Role, role)
	case id.Cluster != cluster:
		return fmt.Errorf("%s belongs to cluster %q, not to %q: correct node.cluster or node.dir", path, id.Cluster, cluster)
	}
	return nil
}

// The directories beside the identity file that hold a server's data.
const (
	RaftDir   = "raft"   // the raft log
	ShardsDir = "shards" // the replicas of a replica server
)

// fresh makes an identity for an unused directory. Data without node.json is a
// directory whose identity was lost; guessing one could make this node speak as
// two different members, so it is refused.
func fresh(e env.Env, dir, role, cluster string) (Identity, error) {
	for _, sub := range []string{RaftDir, ShardsDir} {
		if entries, err := fsys.ReadDir(filepath.Join(dir, sub)); err == nil && len(entries) > 0 {
			return Identity{}, fmt.Errorf(
				"%s contains data in %s but no %s: restore that file, or move the data elsewhere to join as a new node", dir, sub,
				FileName)
		}
	}
	return Identity{
		Format: Format, NodeID: newID(e), Role: role, Cluster: cluster,
		Created: time.Now().UTC().Format(time.RFC3339),
	}, nil
}

func newID(e env.Env) (id ID) {
	for id == 0 {
		id = ID(e.Uint64() >> 1)
	}
	return id
}

// writing orders the changes of identity files.
var writing sync.Mutex

// RequireDisks raises the format of a node's directory to DisksFormat, for good.
func RequireDisks(dir string) error {
	writing.Lock()
	defer writing.Unlock()
	path := filepath.Join(dir, FileName)
	id, err := read(path)
	if err != nil {
		return err
	}
	id.Format = DisksFormat
	return writeLocked(path, id)
}

// write replaces the identity file, but never lowers its format.
func write(path string, id Identity) error {
	writing.Lock()
	defer writing.Unlock()
	if stored, err := read(path); err == nil {
		id.Format = max(id.Format, stored.Format)
	}
	return writeLocked(path, id)
}

func writeLocked(path string, id Identity) error {
	raw, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return err
	}
	replace := func() error { return durable.ReplaceFile(path, append(raw, '\n')) }
	if err := headroom.Use(filepath.Dir(path), replace); err != nil {
		return fmt.Errorf("write node identity: %w", err)
	}
	return nil
}
