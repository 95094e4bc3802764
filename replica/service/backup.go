package service

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/saver"
)

// probeTimeout bounds a look at a store.
const probeTimeout = 10 * time.Second

// backup serves three requests of the meta leader. With Probe set, it checks that this node sees
// the same store. Without a backup's name, it returns the log index that a copy must include.
// Otherwise it starts the copy of a shard or reports its progress. For a step of a cut see cutStep.
func (s *Service) backup(req *rpc.Request, arg *arion.BackupRequest) {
	go func() {
		defer req.Rescue()
		resp := &arion.BackupResponse{Err: base.ErrorCodeOf(code.OK), Manifest: []byte{}}
		if err := s.answerBackup(arg, resp); err != nil {
			c := kvcode.CodeOf(err)
			if c == code.Unknown || c == code.OK {
				c = code.FileOperationFailed
			}
			resp.Err, resp.Hint = base.ErrorCodeOf(c), err.Error()
		}
		req.Reply(resp)
	}()
}

func (s *Service) answerBackup(arg *arion.BackupRequest, resp *arion.BackupResponse) (err error) {
	switch r, here := s.o.Host.Lookup(arg.TableID, arg.Shard); {
	case arg.Probe != "":
		return s.probe(arg)
	case !here:
		return fmt.Errorf("%w: shard %d.%d is not on this server", kv.ErrUnknown, arg.TableID, arg.Shard)
	case arg.Step != nil && *arg.Step != "":
		return s.cutStep(r, arg, resp)
	case arg.Backup == "":
		resp.Index, err = acknowledgedIndex(r)
		return err
	default:
		return s.save(r, arg, resp)
	}
}

// acknowledgedIndex returns a log index that covers every write acknowledged so far.
//
// Only the leader can answer, since it takes a read barrier. Any replica can then make the copy.
func acknowledgedIndex(r *host.Replica) (int64, error) {
	if err := startFeed(r); err != nil {
		return 0, err
	}
	err := wait.Callback(context.Background(), r.ReadBarrier)
	return int64(r.AppliedIndex()), err
}

// startFeed proposes an entry if the table keeps changes and the shard has had no entry since it does. The feed begins
// with that entry, so no archive could go on from an earlier copy.
func startFeed(r *host.Replica) error {
	t := r.Table()
	if _, err := r.ChangesAfter(feed.Position{}, 0); errors.Is(err, kv.ErrDenied) && t != nil && t.Settings.Changes.Keep > 0 {
		return wait.Callback(context.Background(), r.PushClock)
	}
	return nil
}

func copyID(arg *arion.BackupRequest) saver.ID {
	id := saver.ID{Backup: arg.Backup, Table: arg.TableID, Shard: arg.Shard}
	if arg.Cut != nil {
		id.Cut = *arg.Cut
	}
	return id
}

// save starts the copy or reports its progress. The manifest stays empty until it is complete.
func (s *Service) save(r *host.Replica, arg *arion.BackupRequest, resp *arion.BackupResponse) error {
	status := s.o.Saver.Save(copyID(arg), arg.URL, r, r.Dir(), uint64(arg.Index))
	resp.DoneBytes, resp.TotalBytes, resp.SentBytes = status.Done, status.Total, status.Sent
	if status.Shard == nil || status.Err != nil {
		return status.Err
	}
	var err error
	resp.Manifest, err = json.Marshal(status.Shard)
	return err
}

// probe reads and removes an object that the meta server has put into the store. That shows that
// both mean the same store, and not two local directories of one name, that both have the same key, and that
// this node may write.
func (s *Service) probe(arg *arion.BackupRequest) error {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	at, err := s.o.Stores.Open(arg.URL)
	if err != nil {
		return err
	}
	if err := cmp.Or(store.CheckEndpoint(ctx, at, arg.URL), store.CheckKey(ctx, at, arg.Probe)); err != nil {
		return err
	}
	r, err := at.Get(ctx, arg.Probe)
	if err != nil {
		return fmt.Errorf("cannot read the test file that the meta server wrote to the backup location: %w", err)
	}
	return errors.Join(r.Close(), at.Remove(ctx, arg.Probe))
}
