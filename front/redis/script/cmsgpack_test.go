package script

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

// runCounted runs a script that only the limit on steps can end.
func runCounted(t *testing.T, source string) (string, error) {
	usual := limits
	t.Cleanup(func() { limits = usual })
	limits.CPU = time.Minute
	s, err := Compile([]byte(source))
	require.NoError(t, err)
	reply, err := s.Run(Call{MaxDuration: time.Hour})
	return string(reply), err
}

func TestLargeArrayIsPackedAndUnpackedWithinTheStepLimit(t *testing.T) {
	const source = "local t = {} for i = 1, 200000 do t[i] = i end return #cmsgpack.unpack(cmsgpack.pack(t))"
	reply, err := runCounted(t, source)
	require.NoError(t, err)
	require.Equal(t, ":200000\r\n", reply)
}

func TestLargeMapIsPackedWithinTheStepLimit(t *testing.T) {
	skip.IfShort(t)
	const fill = "local t = {} for i = 1, 160000 do t['k' .. i] = i end "
	reply, err := runCounted(t, fill+"return #cmsgpack.pack(t)")
	require.NoError(t, err)
	require.Equal(t, ":1837448\r\n", reply)
	_, err = runCounted(t, fill+"while true do cmsgpack.pack(t) end")
	require.ErrorContains(t, err, "steps")
}

func TestEqualMapsArePackedAlike(t *testing.T) {
	const want = "\x87\xc2\x01\xc3\x01\xff\x01\xca\x3f\xc0\x00\x00\x01\x0a\x01\xa210\x01\xa1a\x01"
	for _, keys := range []string{"false, true, -1, 1.5, 10, '10', 'a'", "'a', 10, true, '10', 1.5, false, -1"} {
		source := "local t = {} for _, k in ipairs({" + keys + "}) do t[k] = 1 end return cmsgpack.pack(t)"
		reply, err := runCounted(t, source)
		require.NoError(t, err)
		require.Equal(t, fmt.Sprintf("$%d\r\n%s\r\n", len(want), want), reply)
	}
}
