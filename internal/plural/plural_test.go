package plural

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCount(t *testing.T) {
	for noun, want := range map[string]string{"record": "records", "index": "indexes", "sort key": "sort keys", "copy": "copies", "batch": "batches"} {
		require.Equal(t, "1 "+noun, Count(1, noun))
		require.Equal(t, "0 "+want, Count(0, noun))
		require.Equal(t, "2 "+want, Count(uint64(2), noun))
	}
}
