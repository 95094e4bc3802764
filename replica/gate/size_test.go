package gate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

func TestRequestOnBinsMayBeLargerThanItsRecord(t *testing.T) {
	bound := func(m setting.Model, limit int) int {
		return maxRequestBytes(&setting.Values{Model: m, MaxValueSize: limit}) - keyRoom
	}
	require.Equal(t, 16<<20, bound(setting.ModelBins, 1<<20))
	require.Equal(t, 1<<10, bound(setting.ModelBins, 1<<10))
	require.Equal(t, 1<<20, bound(setting.ModelRecords, 1<<20))
}
