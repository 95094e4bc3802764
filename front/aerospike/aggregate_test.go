package aerospike

import (
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/front/aerospike/udf"
	"github.com/arionkv/arion/idl/aerospike"
)

// An aggregation reports errors to its client, which must not follow half a frame.
func TestNothingIsSentAfterAFailedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := sessionWith(1 << 20)
		_, s.nc = net.Pipe()
		began := time.Now()
		require.ErrorIs(t, s.sendValues([]udf.Value{{Data: make([]byte, frameBytes)}}, nil), os.ErrDeadlineExceeded)
		require.Equal(t, moveTimeout, time.Since(began))
		s.last(aerospike.FunctionFailed)
		require.ErrorIs(t, s.flush(), io.ErrClosedPipe)
	})
}
