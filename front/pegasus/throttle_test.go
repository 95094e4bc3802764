package pegasus

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestAThrottleOnlySlowsAScan(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := serve(t, "here", gatetest.Options{})
	p := s.dial("root")
	for i := range 8 {
		require.Equal(t, code.OK, p.put(fmt.Sprint(i), "s", "v"))
	}
	s.Set("replica.read_throttling", "6*reject*0")
	for range 2 { // as for the next partition
		require.Len(t, p.scan(everything()), 8)
	}
}
