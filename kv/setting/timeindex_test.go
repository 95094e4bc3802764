package setting

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/release"
)

func TestIndexOnTimeNeedsItsLevel(t *testing.T) {
	require.Zero(t, ReleaseLevel(RecordIndexesName, `[{"name":"x","paths":["at","nocase(tags[*])"]}]`))
	require.Equal(t, release.Times.Level(), ReleaseLevel(RecordIndexesName, `[{"name":"x","paths":["a","time(at)"]}]`))
}
