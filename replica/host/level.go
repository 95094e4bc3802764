package host

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/version"
)

// levelPatience bounds the wait for the first answer of the meta servers, which usually takes a tenth of a second.
const levelPatience = 2 * time.Second

// releaseLevel is what the node has heard of the cluster's release level since its start.
type releaseLevel struct {
	value atomic.Int32
	known atomic.Bool
	// finalizedMS is when the cluster reached that level, or 0. It is stored before value.
	finalizedMS atomic.Int64
	// asked is closed once the first round has asked the meta servers, or a request has waited in vain.
	asked chan struct{}
	once  sync.Once
}

func (l *releaseLevel) set(level int32) {
	l.value.Store(level)
	l.known.Store(true)
}

func (l *releaseLevel) endWait() { l.once.Do(func() { close(l.asked) }) }

// ReleaseLevel returns the level at which the cluster was last finalized, which all of its servers support. It is 0
// until a meta server has answered. The node has no open replica until then, but it may forward requests; see
// LevelForRequests.
func (h *Host) ReleaseLevel() int32 { return h.level.value.Load() }

// LevelForRequests is ReleaseLevel for those who decide what a client's request means. Just after the start it waits
// for the meta servers. If they do not answer it returns the level of this build, so that the leader of a shard may
// refuse the request, which otherwise would get an older meaning in silence.
func (h *Host) LevelForRequests() int32 {
	l := &h.level
	if !l.known.Load() {
		select {
		case <-l.asked:
		case <-time.After(levelPatience):
			l.endWait()
		}
	}
	if !l.known.Load() {
		return version.Level
	}
	return l.value.Load()
}

// MayHaveHadLevel reports whether the cluster may have been at a release level within some time.
func (h *Host) MayHaveHadLevel(level int32, within time.Duration) bool {
	if !h.level.known.Load() || h.ReleaseLevel() == level {
		return true
	}
	return h.ReleaseLevel() > level && h.o.Clock.Now().Sub(time.UnixMilli(h.level.finalizedMS.Load())) < within
}
