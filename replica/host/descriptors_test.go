package host

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Each character is a second. An x is a failure for lack of descriptors, or an unfit node.
func TestOnlyALastingShortageMakesANodeUnfit(t *testing.T) {
	results := map[rune]error{'x': syscall.EMFILE, 'e': syscall.ENOENT}
	for attempts, want := range map[string]string{
		".xx..........xx.": "................",
		"eeeeeeeeeeeeeeee": "................",
		"xxxx............": "...xxxxxxxxxx...",
		"x.x.x.x.x.x.x.x.": "....xxxxxxxxxxxx",
	} {
		var s shortage
		var got strings.Builder
		for second, attempt := range attempts {
			if s.observe(results[attempt], time.Unix(int64(second), 0)) != nil {
				got.WriteByte('x')
			} else {
				got.WriteByte('.')
			}
		}
		require.Equal(t, want, got.String(), attempts)
	}
}
