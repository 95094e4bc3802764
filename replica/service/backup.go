package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/saver"
)

// probeTimeout bounds a look at a store.
const probeTimeout = 10 * time.Second

// backup serves three requests of the meta leader. With Probe set, it checks that this node sees
// the same store. Without a backup's name, it returns the log index that a copy must include.
// Otherwise it starts the copy of a shard or reports its progress.
func (s *Service) backup(req *rpc.Request) {
	arg := arion.NewBackupRequest()
	if !req.DecodeOrFail(arg) {
		return
	}
	go func() {
		resp := &arion.BackupResponse{Err: base.ErrorCodeOf(code.OK), Manifest: []byte{}}
		err := s.probe(arg)
		switch {
		case err != nil || arg.Probe != "":
		case arg.Backup == "":
			resp.Index, err = s.index(arg)
		default:
			err = s.save(arg, resp)
		}
		if err != nil {
			c := kvcode.CodeOf(err)
			if c == code.Unknown || c == code.OK {
				c = code.FileOperationFailed
			}
			resp.Err, resp.Hint = base.ErrorCodeOf(c), err.Error()
		}
		req.Reply(resp)
	}()
}

// index is what a copy must have that is to hold everything acknowledged so far.
//
// Only the leader can answer, since it takes a read barrier. Any replica can then make the copy.
func (s *Service) index(arg *arion.BackupRequest) (int64, error) {
	r, ok := s.o.Host.Lookup(arg.TableID, arg.Shard)
	if !ok {
		return 0, fmt.Errorf("%w: shard %d.%d is not here", kv.ErrUnknown, arg.TableID, arg.Shard)
	}
	confirmed := make(chan error, 1)
	r.ReadBarrier(func(err error) { confirmed <- err })
	err := <-confirmed
	return int64(r.AppliedIndex()), err
}

func (s *Service) save(arg *arion.BackupRequest, resp *arion.BackupResponse) error {
	r, ok := s.o.Host.Lookup(arg.TableID, arg.Shard)
	if !ok {
		return fmt.Errorf("%w: shard %d.%d is not here", kv.ErrUnknown, arg.TableID, arg.Shard)
	}
	status := s.o.Saver.Save(saver.ID{Backup: arg.Backup, Table: arg.TableID, Shard: arg.Shard}, arg.URL, r, r.Dir(), uint64(arg.Index))
	resp.DoneBytes, resp.TotalBytes, resp.SentBytes = status.Done, status.Total, status.Sent
	if status.Shard == nil || status.Err != nil {
		return status.Err
	}
	var err error
	resp.Manifest, err = json.Marshal(status.Shard)
	return err
}

// probe reads what the meta server has put into the store, and removes it: both see the same
// then.
func (s *Service) probe(arg *arion.BackupRequest) error {
	if arg.Probe == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	at, err := s.o.Stores.Open(arg.URL)
	if err != nil {
		return err
	}
	r, err := at.Get(ctx, arg.Probe)
	if err != nil {
		return fmt.Errorf("it does not see what the meta server has put there: %w", err)
	}
	return errors.Join(r.Close(), at.Remove(ctx, arg.Probe))
}
