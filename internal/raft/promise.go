package raft

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/internal/raft/core"
)

// A replica that answers a heartbeat promises not to vote for another candidate for some time, and must keep
// that promise across a restart. Because the configuration may change between runs, the raft directory
// records the maximum duration of a promise.

// longestPromise returns the maximum time for which a replica on this host promises a leader not to vote.
func (o Options) longestPromise() time.Duration {
	return max(core.PromiseOf(o.Tick, o.ElectionTicks), core.DefaultPromise)
}

// inheritPromises runs at startup. The previous process may have promised leaders not to vote for some time, and
// inheritPromises computes when those promises expire. If this process makes longer promises, their duration is
// saved to disk before any promise is made. A shorter duration is saved only after the previous promises have
// expired.
func (h *Host) inheritPromises() error {
	s, _, err := readSettings(h.o.Dir)
	if err != nil {
		return fmt.Errorf("raft directory: %w", err)
	}
	former, own := max(time.Duration(s.PromiseMS)*time.Millisecond, core.DefaultPromise), h.o.longestPromise()
	h.promised = h.o.Env.Now().Add(former)
	s.PromiseMS = int64((own + time.Millisecond - 1) / time.Millisecond)
	switch {
	case own > former:
		if err := writeSettings(h.o.Dir, s); err != nil {
			// The server must be able to start even if the disk is full.
			h.log.WithError(err).Warn("cannot record the longer election timeout; leases stay short until the next restart")
			h.maxLease = former / 2
		}
	case own < former:
		h.shorterPromise = &s
	}
	return nil
}

// recordShorterPromise records this process's shorter promise duration once the inherited promises have
// expired, so that the next startup does not wait longer than necessary.
func (h *Host) recordShorterPromise() {
	select {
	case <-h.closing:
	case <-time.After(h.o.Env.Span(h.promised.Sub(h.o.Env.Now()))):
		if err := writeSettings(h.o.Dir, *h.shorterPromise); err != nil {
			h.log.WithError(err).Warn(
				"cannot record the shorter election timeout; the next startup will wait for the previous, longer timeout again")
		}
	}
}
