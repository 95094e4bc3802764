package events

import (
	"slices"
	"strings"

	"github.com/arionkv/arion/meta/catalog"
)

// finalizedText begins the event of a catalog.RaiseRelease. A new cluster gets its level without an event.
const finalizedText = "upgrade finalized at release level"

// FinalizedMS returns when an upgrade was last finalized, or 0 if none was. If the timeline may have dropped that
// event, it returns the latest time that the event can have had.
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
