package meta

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/wait"
	metaraft "github.com/arionkv/arion/meta/raft"
)

// memberFile is the content of meta.json: this server's replica id in the meta group, and how to start
// it. A founding member takes its position in meta.servers, counted from 1; a later member is
// assigned an id by AddMeta. Once the file exists, the order of meta.servers no longer affects the
// id.
type memberFile struct {
	Format    int    `json:"format"`
	ReplicaID uint64 `json:"replica_id"`
	// Joined is set if the server was added to a running group.
	Joined bool `json:"joined"` // raft must be told the same at every start
	// Started is set once raft has run here. An empty log after that is a lost one.
	Started bool `json:"started,omitempty"`
	// Raft is the name of the raft directory if it is not the usual one. Recover switches to a new
	// log by changing it.
	Raft string `json:"raft,omitempty"`
}

const (
	memberFileName = "meta.json"
	memberFormat   = 1
	usualRaft      = identity.RaftDir
	// joinTries and joinPause bound the search for the group that a server is to join.
	joinTries = 10
	joinPause = time.Second
)

// readMemberFile reads meta.json from dir. Only an error that matches fs.ErrNotExist means a first
// start; a damaged file must not be treated as one.
func readMemberFile(dir string) (memberFile, error) {
	raw, err := fsys.ReadFile(filepath.Join(dir, memberFileName))
	if err != nil {
		return memberFile{}, err
	}
	var p memberFile
	path := filepath.Join(dir, memberFileName)
	switch err := json.Unmarshal(raw, &p); {
	case err != nil:
		return memberFile{}, fmt.Errorf(
			"%s is damaged (%w): restore the file, or remove this meta server from the group and add it again", path, err)
	case p.Format > memberFormat:
		return memberFile{}, fmt.Errorf(
			"%s has format %d, but this build supports formats up to %d: start the server with the newer release", path,
			p.Format, memberFormat)
	case p.Format < 1 || p.ReplicaID == 0 || p.Raft != filepath.Base(p.Raft) && p.Raft != "":
		return memberFile{}, fmt.Errorf("%s has invalid contents: %s", path, raw)
	}
	return p, nil
}

// RaftDir returns where a node keeps its raft log, given its data directory. It works for replica
// servers too, which have no meta.json.
func RaftDir(dir string) (string, error) {
	p, err := readMemberFile(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	return p.raftDir(dir), nil
}

func (p memberFile) raftDir(dir string) string { return filepath.Join(dir, cmp.Or(p.Raft, usualRaft)) }

// write replaces meta.json atomically and durably.
func (p memberFile) write(dir string) error {
	p.Format = memberFormat
	raw, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return durable.ReplaceFile(filepath.Join(dir, memberFileName), append(raw, '\n'))
}

// loadMember determines this server's replica id. After a restart it comes from meta.json. At the
// first start it comes from the running group if meta.join is set, and otherwise from the position
// in meta.servers; it is written to disk before raft uses it.
func (s *Server) loadMember(ctx context.Context) (memberFile, error) {
	p, err := readMemberFile(s.cfg.Node.Dir)
	if err == nil {
		err = s.checkMember(ctx, p)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return p, err
	}
	at := slices.Index(s.cfg.Meta.Servers, s.cfg.RPCAddress())
	p = memberFile{ReplicaID: uint64(at) + 1}
	if s.cfg.Meta.Join && !s.raft.HasReplica(metaraft.ShardID, p.ReplicaID) {
		if p, err = s.awaitAddition(ctx); err != nil {
			return memberFile{}, err
		}
	} else if err := s.refuseWiped(p.ReplicaID); err != nil {
		return memberFile{}, err
	}
	return p, p.write(s.cfg.Node.Dir)
}

// checkMember returns an error if this server must not resume under its replica id: its log is
// missing, it was removed from the group, or a peer has seen a later state of its directory.
// Unreachable peers do not prevent the start.
func (s *Server) checkMember(ctx context.Context, p memberFile) error {
	if p.Started && !s.raft.HasReplica(metaraft.ShardID, p.ReplicaID) {
		return fmt.Errorf("meta server %s lost its raft log in %s and must not vote without it: restore the directory, "+
			"or remove the server (arion cluster remove_meta), wait until `arion cluster metas` shows it as removed, "+
			"delete %s and add the server again (arion cluster add_meta)", s.self.RPCAddress, p.raftDir(s.cfg.Node.Dir),
			s.cfg.Node.Dir)
	}
	refused := make(chan error, 1)
	go func() {
		_, refusal := s.rollback.tell(ctx, p.ReplicaID, s.cfg.Meta.Servers)
		refused <- refusal
	}()
	by, refusal := s.removedSays(ctx, p.ReplicaID, s.cfg.Meta.Servers), <-refused
	switch {
	case by != "":
		return s.removedError(p.ReplicaID, by)
	case refusal != nil:
		return s.olderCopy(refusal)
	}
	return nil
}

func (s *Server) removedError(replicaID uint64, by string) error {
	return fmt.Errorf("this meta server (replica %d) was removed from the group, according to %s: stop it and delete "+
		"%s; to run a meta server here again, run `arion cluster add_meta %s` and start it with meta.join = true",
		replicaID, by, s.cfg.Node.Dir, s.self.RPCAddress)
}

// removedSays returns the address of a meta server that knows replicaID to be removed, or "". Raft
// does not inform a member that was down during its removal. One answer suffices, even from a
// lagging follower, since removal is permanent.
func (s *Server) removedSays(ctx context.Context, replicaID uint64, addrs []string) string {
	_, by := s.findMember(ctx, addrs, func(m *arion.MetaMember) bool { return m.ReplicaID == int64(replicaID) && m.Removed })
	return by
}

// awaitAddition asks the running meta servers for the replica id that add_meta has allocated for this
// address. Only an id in state joining is taken: one that already votes belongs to a directory that
// this server does not have. It retries, because the catalog of a follower may lag behind.
func (s *Server) awaitAddition(ctx context.Context) (memberFile, error) {
	mine := func(m *arion.MetaMember) bool { return m.RPCAddress == s.self.RPCAddress && m.Joining }
	for range joinTries {
		if m, _ := s.findMember(ctx, s.cfg.Meta.Servers, mine); m != nil {
			return memberFile{ReplicaID: uint64(m.ReplicaID), Joined: true}, nil
		}
		if wait.Sleep(ctx, joinPause); ctx.Err() != nil {
			return memberFile{}, ctx.Err()
		}
	}
	return memberFile{}, fmt.Errorf(
		"none of the meta servers %v lists this server as a member: run `arion cluster add_meta %s` first",
		s.cfg.Meta.Servers, s.self.RPCAddress)
}
