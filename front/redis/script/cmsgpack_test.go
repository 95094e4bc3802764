package script

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLargeArrayIsPackedAndUnpackedWithinTheStepLimit(t *testing.T) {
	usual := limits
	t.Cleanup(func() { limits = usual })
	limits.CPU = time.Minute // only the steps decide
	const source = "local t = {} for i = 1, 200000 do t[i] = i end return #cmsgpack.unpack(cmsgpack.pack(t))"
	s, err := Compile([]byte(source))
	require.NoError(t, err)
	reply, err := s.Run(Call{MaxDuration: time.Hour})
	require.NoError(t, err)
	require.Equal(t, ":200000\r\n", string(reply))
}
