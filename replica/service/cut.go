package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/host"
)

// cutStepTimeout is the timeout for one step of a consistent backup cut. The meta server's timeout is
// slightly longer.
const cutStepTimeout = 12 * time.Second

// cutStep executes one step of a cut, the protocol by which a backup includes each transaction either
// completely or not at all.
func (s *Service) cutStep(r *host.Replica, arg *arion.BackupRequest, resp *arion.BackupResponse) error {
	if arg.Cut == nil || *arg.Cut == 0 {
		return fmt.Errorf("%w: step %q does not specify a cut", kv.ErrInvalid, *arg.Step)
	}
	ctx, cancel := context.WithTimeout(context.Background(), cutStepTimeout)
	defer cancel()
	var held backup.Held
	var err error
	switch *arg.Step {
	case backup.StepFlush:
		db, err := r.Copy(ctx, uint64(arg.Index))
		if err == nil {
			db.Release()
		}
		return err
	case backup.StepPin:
		return s.o.Saver.Pin(ctx, copyID(arg), r, uint64(arg.Index))
	case backup.StepHold:
		if err = r.HoldCommits(ctx, *arg.Cut); err == nil {
			held.Slots, resp.Index = r.Slots(), int64(r.AppliedIndex())
			held.Committed, err = r.CommittedTransactions()
		}
	case backup.StepRelease:
		held.Locks, err = r.Locks()
		err = errors.Join(err, r.ReleaseCommits(ctx, *arg.Cut))
		held.Slots = r.Slots()
	default:
		err = fmt.Errorf("%w: step %q", kv.ErrInvalid, *arg.Step)
	}
	if err == nil {
		resp.Manifest, err = json.Marshal(held)
	}
	return err
}
