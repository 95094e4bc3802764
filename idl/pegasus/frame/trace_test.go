package frame

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
)

func TestTraceParentTravels(t *testing.T) {
	parent := &TraceParent{0: 1, 23: 2}
	b := AppendTraced(nil, AppendRequest(nil, &Header{Name: RPCArionPing}, &base.Blob{}), Route{TableID: 3}, parent)
	SetSeq(b, 9)
	h, _, err := parseTHFTRequest(b)
	require.NoError(t, err)
	require.Equal(t, Header{Proto: ProtoTHFT1, Name: RPCArionPing, AppID: 3, Seq: 9, Trace: parent}, h)
}

func TestShortTraceParentIsIgnored(t *testing.T) {
	var h Header
	require.NoError(t, h.readMeta([]byte{11, 0, traceField, 0, 0, 0, 1, 'x', 0}))
	require.Nil(t, h.Trace)
}
