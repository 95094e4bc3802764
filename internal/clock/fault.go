package clock

import (
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/invariant"
)

// FaultFile in a node's directory sets its wall clock wrong by the duration that it
// holds, such as "-8760h". Only builds that check invariants look at it.
const FaultFile = "clock.fault"

// faultFor is how long the file is not looked at again.
const faultFor = 5 * time.Millisecond

// FaultIn is what the FaultFile in dir says. It is nil outside of tests.
func FaultIn(dir string) func() time.Duration {
	if !invariant.On {
		return nil
	}
	type look struct {
		at   time.Time
		skew time.Duration
	}
	var last atomic.Pointer[look]
	return func() time.Duration {
		now := time.Now()
		if l := last.Load(); l != nil && now.Sub(l.at) < faultFor {
			return l.skew
		}
		raw, _ := os.ReadFile(filepath.Join(dir, FaultFile))
		skew, _ := time.ParseDuration(strings.TrimSpace(string(raw))) // none: the clock is right
		last.Store(&look{now, skew})
		return skew
	}
}
