package service

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/gatetest"
)

func TestEachShardAndKindHasADetectionOfItsOwn(t *testing.T) {
	const reads, writes = admin.HotkeyType_READ, admin.HotkeyType_WRITE
	const start, stop, query = admin.DetectAction_START, admin.DetectAction_STOP, admin.DetectAction_QUERY
	s := serve(t, gatetest.Options{Follows: true})
	for range 100_000 { // hot for longer than the test can take
		s.replica(1).Load.Reads.Observe([]byte("hot\xff"), time.Now().Unix())
	}
	for i, step := range []struct {
		partition int32
		kind      admin.HotkeyType
		action    admin.DetectAction
		want      code.Code
		key       string
	}{
		{1, reads, query, code.OK, `hot\xFF`}, // it needs no start
		{1, writes, query, code.Busy, ""},
		{0, reads, query, code.Busy, ""},
		{1, reads, start, code.OK, ""},
		{1, writes, start, code.OK, ""},
		{0, reads, start, code.OK, ""},
		{1, writes, stop, code.OK, ""},
		{1, writes, stop, code.OK, ""},
		{1, reads, start, code.Busy, ""},
		{1, writes, start, code.OK, ""},
		{2, reads, start, code.ObjectNotFound, ""},
		{-1, reads, start, code.ObjectNotFound, ""},
	} {
		q := &admin.DetectHotkeyRequest{Type: step.kind, Action: step.action, Pid: &base.Gpid{AppID: gatetest.Table, PartitionIndex: step.partition}}
		got := ask(s, frame.RPCDetectHotkey, q, admin.NewDetectHotkeyResponse())
		require.Equal(t, step.want, got.Err.Code(), "step %d", i)
		require.Equal(t, step.key, got.GetHotkeyResult_(), "step %d", i)
		require.Equal(t, step.want != code.OK, got.IsSetErrHint(), "step %d", i)
	}
	withoutFields := ask(s, frame.RPCDetectHotkey, arion.NewHoldingsRequest(), admin.NewDetectHotkeyResponse())
	require.Equal(t, code.InvalidParameters, withoutFields.Err.Code())
}
