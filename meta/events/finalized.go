package events

import (
	"slices"
	"strings"

	"github.com/arionkv/arion/meta/catalog"
)

// finalizedText is the start of the text of a catalog.RaiseRelease event. A new cluster gets its release
// level without an event.
const finalizedText = "upgrade finalized at release level"

// FinalizedMS returns the time at which an upgrade was last finalized, in Unix milliseconds, or 0 if none
// was. If that event may have been evicted from the timeline, it returns an upper bound for the time.
func FinalizedMS(timeline []catalog.Event) int64 {
	seen := 0
	for _, e := range slices.Backward(timeline) {
		if e.Kind != kindSetting {
			continue
		}
		seen++
		if strings.HasPrefix(e.Text, finalizedText) || seen == catalog.EventsPerKind {
			return e.UnixMS
		}
	}
	return 0
}
