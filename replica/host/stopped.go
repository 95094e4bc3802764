package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// stopReportTimeout is the maximum time by which unresponsive meta servers can delay a shutdown.
const stopReportTimeout = time.Second

// ReportStop sends the final position of the node's raft log to the meta servers. With that position, the meta
// servers can detect an outdated copy of the node's directory, which would lack acknowledged data.
//
// Call ReportStop after the host and the raft log are closed. A failure is only logged, because failures are
// normal when the whole cluster shuts down.
func (h *Host) ReportStop() {
	h.mu.Lock()
	synced := h.synced
	h.mu.Unlock()
	if !synced {
		return // no replica has been opened since the process started
	}
	err := h.link.reportStop(&arion.SyncRequest{Node: h.o.Endpoint, Log: h.LogPosition(), Disk: &arion.DiskStat{}})
	if err != nil {
		h.log.WithError(err).Info("no meta server has confirmed the last position of the raft log")
	}
}

// reportStop calls all meta servers concurrently, so that a stalled server cannot use up the timeout. It
// returns as soon as one has confirmed the report or all have failed.
func (l *metaLink) reportStop(req *arion.SyncRequest) error {
	ctx, cancel := context.WithTimeout(context.Background(), stopReportTimeout)
	defer cancel()
	addresses := l.order()
	errs := make([]error, len(addresses))
	var calls sync.WaitGroup
	for i, addr := range addresses {
		calls.Go(func() {
			errs[i] = l.sendStop(ctx, addr, req)
			if errs[i] == nil {
				cancel()
			}
		})
	}
	calls.Wait()
	if slices.Contains(errs, nil) {
		return nil
	}
	return errors.Join(errs...)
}

func (l *metaLink) sendStop(ctx context.Context, addr string, req *arion.SyncRequest) error {
	resp := arion.NewSyncResponse()
	if err := l.pool.Call(ctx, addr, frame.RPCArionStopped, req, resp); err != nil {
		return fmt.Errorf("meta server %s: %w", addr, err)
	}
	if resp.Err.Code() != code.OK {
		return fmt.Errorf("meta server %s: %w", addr, &code.Error{Code: resp.Err.Code(), Hint: resp.Hint})
	}
	return nil
}
