package raft

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/internal/raft/core"
)

// A replica that answers a heartbeat promises not to vote for a while, and must keep that promise across a
// restart. The settings may have changed by then, so the directory records how long a promise may last.

// longestPromise is the most that a replica of this host promises.
func (o Options) longestPromise() time.Duration {
	return max(core.PromiseOf(o.Tick, o.ElectionTicks), core.DefaultPromise)
}

// inheritPromises notes until when the former process may have promised. It records this process's longer
// promises before any is made, and shorter ones only once the former process's have run out.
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
			// A server must start on a full disk too.
			h.log.WithError(err).Warn("cannot record the longer election timeout; leases stay short until the next restart")
			h.maxLease = former / 2
		}
	case own < former:
		h.shorterPromise = &s
	}
	return nil
}

// recordShorterPromise spares the next start the wait for promises that this process does not make.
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
