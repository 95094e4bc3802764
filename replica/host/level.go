package host

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/version"
)

// levelTimeout is the maximum wait for the meta servers' first response, which usually arrives within 100
// ms.
const levelTimeout = 2 * time.Second

// releaseLevel holds the cluster's release level, as reported to the node since it started.
type releaseLevel struct {
	value atomic.Int32
	known atomic.Bool
	// finalizedMS is the time at which the cluster reached the level, or 0. It is stored before value.
	finalizedMS atomic.Int64
	// asked is closed once the first sync round has completed, or a request has timed out waiting for it.
	asked chan struct{}
	once  sync.Once
}

func (l *releaseLevel) set(level int32) {
	l.value.Store(level)
	l.known.Store(true)
}

func (l *releaseLevel) endWait() { l.once.Do(func() { close(l.asked) }) }

// ReleaseLevel returns the level at which the cluster was last finalized, which all of its servers support.
// It is 0 until a meta server has responded. The node has no open replicas until then, but may already
// forward requests; see LevelForRequests.
func (h *Host) ReleaseLevel() int32 { return h.level.value.Load() }

// LevelForRequests is like ReleaseLevel, but is meant for code that interprets client requests. Just after
// startup, it waits for the meta servers to report the level. If they do not respond, it returns the level of
// this build. At worst, the shard's leader then rejects the request, which is safer than silently running the
// request with the semantics of an older level.
func (h *Host) LevelForRequests() int32 {
	l := &h.level
	if !l.known.Load() {
		select {
		case <-l.asked:
		case <-time.After(levelTimeout):
			l.endWait()
		}
	}
	if !l.known.Load() {
		return version.Level
	}
	return l.value.Load()
}

// MayHaveHadLevel reports whether the cluster may have been at the given release level at any time in the recent
// past. The second argument specifies how far back to look.
func (h *Host) MayHaveHadLevel(level int32, within time.Duration) bool {
	if !h.level.known.Load() || h.ReleaseLevel() == level {
		return true
	}
	return h.ReleaseLevel() > level && h.o.Clock.Now().Sub(time.UnixMilli(h.level.finalizedMS.Load())) < within
}
