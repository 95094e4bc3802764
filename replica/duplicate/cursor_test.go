package duplicate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

// Without its cursor a sender cannot know which changes the other side lacks. Going on from the
// present, as a new duplication without a copy does, would lose them in silence.
func TestUnreadableCursorForcesACopy(t *testing.T) {
	inWorld(t, setting.Duplication{NoCopy: true}, func(t *testing.T, w *world) {
		w.fill("not sent yet")
		w.cursor = []byte("{")
		w.run(time.Second)
		require.Equal(t, w.records, w.there)
	})
}
