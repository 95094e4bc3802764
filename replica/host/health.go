package host

import (
	"fmt"
	"time"
)

// slowLog is how long raft may wait for its log before the node should lead no more.
// Every write waits as long. A burst of the largest values takes a usual disk a second
// or two; with less, nodes would pass leadership around while they are busy.
const slowLog = 3 * time.Second

// SlowLog returns a check for Options.Troubles that fails while the raft log is slow. delay reports
// the longest recent wait for the log.
func SlowLog(delay func() time.Duration) func() error {
	return func() error {
		if d := delay(); d >= slowLog {
			return fmt.Errorf("raft waited %v for a log write", d.Round(time.Millisecond))
		}
		return nil
	}
}

// trouble is the first reason why the node should not lead now, or nil.
func (h *Host) trouble() error {
	for _, ask := range h.o.Troubles {
		if err := ask(); err != nil {
			return err
		}
	}
	return nil
}

// judge updates whether the node is unfit to lead, and prompts each replica once to hand over its
// leadership. The replica retries by itself. A prompt starts another round, so one in every round
// would leave no pause between them.
func (h *Host) judge() {
	reason := h.trouble()
	if unfit := reason != nil; unfit != h.unfit {
		h.unfit = unfit
		h.o.SetUnfit(unfit)
		if unfit {
			h.log.WithError(reason).Error("this node is too unhealthy to lead shards; leadership moves to other nodes where possible")
		} else {
			h.log.Info("this node is healthy again and can lead shards")
		}
	}
	for _, r := range h.serving.Load().replicas {
		if h.unfit && !r.nodeUnfit {
			r.Reconsider()
		}
		r.nodeUnfit = h.unfit
	}
}
