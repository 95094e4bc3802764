package host

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/release"
)

// levelTimeout is the maximum wait for the meta servers' first response, which usually arrives within 100
// ms.
const levelTimeout = 2 * time.Second

// releaseLevel holds the cluster's release level, as reported to the node since it started.
type releaseLevel struct {
	value atomic.Int32
	known atomic.Bool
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
// It is 0 until a meta server has reported at least release.Minimum. The node has no open replicas until then,
// but may already forward requests; see LevelForRequests.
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

// belowMinimum is the error for an answer from a cluster that is still below release.Minimum. The node does not act
// on such an answer.
type belowMinimum struct{ error }

func levelError(resp *arion.SyncResponse) error {
	advice := cmp.Or(resp.Hint, "an upgraded meta leader raises it within seconds")
	return belowMinimum{fmt.Errorf(
		"the cluster is at release level %d, and this build opens replicas only from level %d: %s",
		resp.ReleaseLevel, release.Minimum, advice)}
}

// awaitLevel reports why the node is waiting for a higher release level. Only an upgraded meta leader can raise the
// level to the minimum: finalisation aims at the highest level that any server supports.
func (h *Host) awaitLevel(why belowMinimum) {
	h.mu.Lock()
	news := h.failure == nil || h.failure.Error() != why.Error()
	h.failure = why
	h.mu.Unlock()
	if news {
		h.log.Warn(why.Error())
	}
}
