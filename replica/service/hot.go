package service

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/replica/hotkey"
)

// detectHotkey emulates the start, query and stop actions of Pegasus's hot key detection. Detection
// is always on here, so start and stop only toggle a flag, and a query works without them.
func (s *Service) detectHotkey(req *rpc.Request, arg *admin.DetectHotkeyRequest) {
	c, hint, result := s.detect(arg)
	resp := &admin.DetectHotkeyResponse{Err: base.ErrorCodeOf(c)}
	if hint != "" {
		resp.ErrHint = &hint
	}
	if c == code.OK && arg.Action == admin.DetectAction_QUERY {
		resp.HotkeyResult_ = &result
	}
	req.Reply(resp)
}

func (s *Service) detect(arg *admin.DetectHotkeyRequest) (c code.Code, hint, result string) {
	if arg.Pid == nil {
		return code.InvalidParameters, "the partition is missing", ""
	}
	r, ok := s.o.Host.Partition(arg.Pid.AppID, arg.Pid.PartitionIndex)
	if !ok {
		return code.ObjectNotFound, fmt.Sprintf("partition %d.%d is not on this server", arg.Pid.AppID, arg.Pid.PartitionIndex), ""
	}
	sketch, asked := &r.Load.Reads, &r.Load.DetectReads
	switch arg.Type {
	case admin.HotkeyType_READ:
	case admin.HotkeyType_WRITE:
		sketch, asked = &r.Load.Writes, &r.Load.DetectWrites
	default:
		return code.InvalidParameters, "the type must be READ or WRITE", ""
	}
	switch arg.Action {
	case admin.DetectAction_START:
		if !asked.CompareAndSwap(false, true) {
			return code.Busy, "hot key detection is already running; query it, or stop it first", ""
		}
	case admin.DetectAction_STOP:
		asked.Store(false)
	case admin.DetectAction_QUERY:
		hot, found := sketch.Hot(time.Now().Unix())
		if !found {
			return code.Busy, "no hot hash key was detected in the last few seconds", ""
		}
		return code.OK, "", hotkey.Escape(hot.Key)
	default:
		return code.InvalidParameters, "the action must be START, STOP or QUERY", ""
	}
	return code.OK, "", ""
}
