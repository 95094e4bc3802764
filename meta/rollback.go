package meta

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/peer"
)

// Raft assumes that a member never forgets a vote or an acknowledged entry. A directory restored
// from a backup breaks that assumption and looks intact from the inside, so the meta servers check
// each other. Each reports its lives (see internal/identity) and its log position to its peers,
// which keep the latest in heard.json and object if a report goes backwards.
//
// A starting server follows a leader at once, but stays out of elections until enough peers have
// raised no objection (see enough). A single objection makes it leave the group.

const (
	rollbackFile = "heard.json"
	// noteEvery is how old the file may be while a server writes its log on; a new life is noted before it is answered.
	noteEvery = time.Minute
	// objectWithin is how long a restarted server withholds its votes if too few peers answer its
	// report. The limit matters only if they are reachable by raft but not by RPC; otherwise there
	// is no majority for an election anyway.
	objectWithin = 10 * time.Second
)

// rollbackCheck plays both parts of the check: it reports this server's history to the peers (tell), and
// verifies theirs (hear).
type rollbackCheck struct {
	dir   string
	self  *arion.NodeEndpoint
	lives identity.Lives
	log   func() uint64 // position
	peers peer.Caller

	// told is the last log position that each address has accepted. It needs no lock: Open uses it
	// first, and then only the goroutine of announce.
	told map[string]uint64

	mu    sync.Mutex
	heard map[int64]heardOf // by replica id in the metas' group, which is never another server's
	noted time.Time         // when the file was written
}

// heardOf is a meta server as it was heard of last.
type heardOf struct {
	Life    int64  `json:"life"`
	Log     uint64 `json:"log"`
	Address string `json:"address"`
}

// openRollbackCheck loads heard.json. An unreadable file is an error, because starting without it would
// silently admit a peer that was rolled back.
func openRollbackCheck(dir string) (*rollbackCheck, error) {
	w := &rollbackCheck{dir: dir, told: map[string]uint64{}, heard: map[int64]heardOf{}}
	path := filepath.Join(dir, rollbackFile)
	raw, err := fsys.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return w, nil
	}
	if err == nil {
		err = json.Unmarshal(raw, &w.heard)
	}
	if err != nil {
		return nil, fmt.Errorf(
			"cannot read %s (%w): if no meta server was restored from a backup, remove the file", path, err)
	}
	return w, nil
}

// accept serves RPC_ARION_META_LIFE. The check may call another server and sync a file, so it
// leaves the connection's goroutine.
func (w *rollbackCheck) accept(req *rpc.Request) {
	q := arion.NewMetaLifeRequest()
	if !req.DecodeOrFail(q) {
		return
	}
	go func() {
		r := &arion.MetaLifeResponse{Err: base.ErrorCodeOf(code.OK)}
		var err error
		if q.Node == nil || q.ReplicaID < 1 || q.ReplicaID > maxReplicaID {
			r.Err = base.ErrorCodeOf(code.InvalidParameters)
		} else if r.Refusal, err = w.hear(q); err != nil {
			r.Err = base.ErrorCodeOf(code.TryAgain)
		}
		req.Reply(r)
	}()
}

// maxReplicaID is the highest replica id that the catalog allocates. It bounds heard.json.
const maxReplicaID = 1 << 16

// hear checks a peer's report against the last one and records it. A non-empty refusal means that
// the peer's directory was rolled back, wiped or cloned. An error means only that heard.json
// could not be written, and the peer should report again.
func (w *rollbackCheck) hear(q *arion.MetaLifeRequest) (refusal string, err error) {
	w.mu.Lock()
	last := w.heard[q.ReplicaID]
	w.mu.Unlock()
	var lives identity.Lives
	for _, l := range q.Lives {
		lives = append(lives, identity.Life{Number: l.Number, Log: uint64(l.Log)})
	}
	switch {
	case !lives.Knows(identity.Position{Life: last.Life, Log: last.Log}, uint64(q.Log)):
		was := "an older copy"
		if len(lives) == 1 && last.Life != q.Node.Life {
			was = "new"
		}
		return fmt.Sprintf("its directory is %s, but %s has seen this server run with a more recent directory", was,
			w.self.RPCAddress), nil
	case last.Life != q.Node.Life && last.Address != q.Node.RPCAddress && w.runs(last, q.Node.NodeID):
		return fmt.Sprintf("its directory was copied from %s, which is still running", last.Address), nil
	}
	return "", w.note(q.ReplicaID, heardOf{Life: q.Node.Life, Log: uint64(q.Log), Address: q.Node.RPCAddress}, last)
}

// runs reports whether the process that was heard of is still at its address.
func (w *rollbackCheck) runs(last heardOf, nodeID int64) bool {
	if last.Address == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	r := peer.StatusOf(ctx, w.peers, last.Address, nodeID, false)
	return r != nil && r.Node.Life == last.Life
}

// note replaces last with now, unless a concurrent request got there first. A new life is written
// to disk before note returns; progress within a life at most every noteEvery.
func (w *rollbackCheck) note(id int64, now, last heardOf) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.heard[id] != last {
		return nil // by another request, which was quicker
	}
	w.heard[id] = now
	if now.Life == last.Life && time.Since(w.noted) < noteEvery {
		return nil
	}
	w.noted = time.Time{} // if this write fails, the next request must try again
	return w.writeLocked()
}

func (w *rollbackCheck) writeLocked() error {
	raw, err := json.MarshalIndent(w.heard, "", "  ")
	if err == nil {
		err = durable.ReplaceFile(filepath.Join(w.dir, rollbackFile), append(raw, '\n'))
	}
	if err == nil {
		w.noted = time.Now()
	}
	return err
}

// close saves the log positions that note has kept only in memory.
func (w *rollbackCheck) close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.heard) == 0 {
		return nil
	}
	return w.writeLocked()
}

// tell reports this server's log position to the peers that have not yet acknowledged it. known
// counts the peers in addrs that have accepted any report from this process. refusal is a peer's
// objection; an unreachable peer is not an error.
func (w *rollbackCheck) tell(ctx context.Context, replicaID uint64, addrs []string) (known int, refusal error) {
	q := &arion.MetaLifeRequest{Node: w.self, Log: int64(w.log()), ReplicaID: int64(replicaID)}
	for _, l := range w.lives {
		q.Lives = append(q.Lives, &arion.NodeLife{Number: l.Number, Log: int64(l.Log)})
	}
	var news []string
	for _, addr := range addrs {
		if at, told := w.told[addr]; told && at == uint64(q.Log) || addr == w.self.RPCAddress {
			continue
		}
		news = append(news, addr)
	}
	for i, r := range askAll[arion.MetaLifeResponse](ctx, w.peers, askTimeout, news, frame.RPCArionMetaLife, q) {
		switch {
		case r == nil || r.Err.Code() != code.OK:
		case r.Refusal != "":
			refusal = errors.New(r.Refusal)
		default:
			w.told[news[i]] = uint64(q.Log)
		}
	}
	for _, addr := range addrs {
		if _, told := w.told[addr]; told {
			known++
		}
	}
	return known, refusal
}

// announce reports to the peers until ctx ends, and releases this server's votes once enough of
// them have accepted a report. It goes on afterwards, because a rollback can be detected only
// behind a position that some peer has heard of.
func (s *Server) announce(ctx context.Context) {
	admitted, began := false, time.Now()
	for ctx.Err() == nil {
		addrs := s.otherMetas()
		known, refusal := s.rollback.tell(ctx, s.replicaID, addrs)
		if refusal != nil {
			s.stepOut(refusal)
			return
		}
		if !admitted && s.enough(known, len(addrs), time.Since(began)) {
			admitted = true
			s.raft.WithholdVotes(false)
			if err := s.id.Accepted(s.cfg.Node.Dir); err != nil {
				s.log.WithError(err).Warn("cannot record on disk that the other meta servers have accepted this start")
			}
		}
		pause := memberInterval
		if !admitted {
			pause = formPoll
		}
		wait.Sleep(ctx, pause)
	}
}

// enough tells when this server may take part in elections. Where a group is to be formed, all of the others must have nothing
// against it: one that is still starting may be the last that has the catalog, and two empty ones would outvote it.
//
// In an existing group a majority, counting this server, is enough. So is having waited for
// objectWithin.
func (s *Server) enough(known, others int, waited time.Duration) bool {
	if s.forms {
		return known >= others
	}
	return 2*(known+1) > others+1 || waited > objectWithin
}

// otherMetas are the addresses of the other members; of those in the settings while the catalog knows none.
func (s *Server) otherMetas() []string {
	var addrs []string
	for _, m := range s.group.State().LiveMetas() {
		if m.Address != "" {
			addrs = append(addrs, m.Address)
		}
	}
	if len(addrs) == 0 {
		addrs = s.cfg.Meta.Servers
	}
	return without(addrs, s.self.RPCAddress)
}

// stepOut stops this server's raft replica after a peer's objection. The process keeps running so
// that Ready can report the reason.
func (s *Server) stepOut(refusal error) {
	err := s.olderCopy(refusal)
	s.refusal.Store(&err)
	s.log.WithError(err).Error("this meta server has stopped participating in the meta group")
	s.group.NoteRemoved()
	if err := s.group.Close(); err != nil {
		s.log.WithError(err).Warn("failed to close the catalog's raft group")
	}
}

func (s *Server) olderCopy(refusal error) error {
	return fmt.Errorf("meta server %s must not vote, %w: restore its most recent directory. If that directory is "+
		"lost and another meta server is the leader, run `arion cluster remove_meta %[1]s`, wait until `arion cluster "+
		"metas` shows it as removed, delete %[3]s, run `arion cluster add_meta %[1]s`, and start the server with "+
		"meta.join = true. If there is no leader because most meta servers were restored from copies, run `arion meta "+
		"recover` on the one with the most recent catalog", s.self.RPCAddress, refusal, s.cfg.Node.Dir)
}
