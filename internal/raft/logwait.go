package raft

import (
	"fmt"
	"time"
)

// logPatience is for how long the log may hold up what is to be saved before somebody
// is told. A new segment on a slow disk takes up to a second.
const logPatience = 5 * time.Second

// LogDelay is the longest that raft has waited for its log lately, or is waiting.
func (h *Host) LogDelay() time.Duration { return h.delays.worst() }

// LogStuck says that raft has been waiting for its log for longer than is usual, because
// its disk is full or does not answer, or is nil. As long as it waits, no replica of this
// host acknowledges or sends anything. It never blocks.
func (h *Host) LogStuck() error { return stuckLog(h.delays.pending()) }

func stuckLog(waiting time.Duration) error {
	if waiting < logPatience {
		return nil
	}
	return fmt.Errorf("the raft log has been waiting for its disk for %v: the disk is full or not responding",
		waiting.Round(time.Second))
}

// watchLog is the goroutine that tells the server's log when the raft log gets stuck and
// when it goes on. It touches no disk.
func (h *Host) watchLog() {
	t := time.NewTicker(time.Second)
	defer t.Stop()
	stuck := false
	for {
		select {
		case <-h.closing:
			return
		case <-t.C:
		}
		err := h.LogStuck()
		l := h.log.WithField("dir", h.o.Dir)
		switch {
		case err != nil && !stuck:
			l.WithError(err).Error(
				"raft log is stuck, and this node cannot write until it recovers: free disk space, or check the disk")
		case err == nil && stuck:
			l.Warn("raft log accepts writes again")
		}
		stuck = err != nil
	}
}
