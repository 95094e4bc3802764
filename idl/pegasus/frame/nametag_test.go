package frame_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestNameTagArrivesInEveryFormOfARequest(t *testing.T) {
	r := frame.Route{TableID: 3, NameTag: frame.TagOf("users")}
	require.EqualValues(t, 0x1483a5e9, r.NameTag, "clients and servers of different releases compare it")
	plain := frame.AppendRequest(nil, &frame.Header{Name: frame.RPCGet}, base.NewBlob())
	frame.SetRoute(plain, r)
	for _, b := range [][]byte{plain, frame.AppendBackup(nil, plain, r), frame.AppendTraced(nil, plain, r, new(frame.TraceParent))} {
		h, _, err := frame.ParseRequest(b)
		require.NoError(t, err)
		require.Equal(t, r.NameTag, h.NameTag)
	}
	copy(plain[12:], "crc!") // of another client, which may fill in both checksums
	h, _, err := frame.ParseRequest(plain)
	require.NoError(t, err)
	require.Zero(t, h.NameTag)
}
