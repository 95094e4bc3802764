package pegasus

import (
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
)

// duplicated lists the write calls that may appear in a duplication request from Apache Pegasus.
var duplicated = map[string]*WriteCall{
	frame.RPCPut: Put, frame.RPCRemove: Remove, frame.RPCMultiPut: MultiPut, frame.RPCMultiRemove: MultiRemove,
}

// duplicate applies writes that an Apache Pegasus cluster replicates to this one. The sender
// retries until it gets StatusOK, and its process aborts on "invalid argument", so that status is
// never returned. Writes are applied in order of arrival; see kv.SenderPegasus.
func (s *Records) duplicate(req *rpc.Request) {
	arg := rrdb.NewDuplicateRequest()
	err := req.Decode(arg)
	var page []byte
	if err == nil {
		page, err = duplicatedPage(arg.Entries)
	}
	if err != nil {
		req.Reply(duplicateReply(code.StatusNotSupported, err))
		return
	}
	s.inbound.DuplicateFromPegasus(req.Who(), req.AppID, req.PartitionIndex, page, func(err error) {
		switch {
		case err == nil:
			req.Reply(duplicateReply(code.StatusOK, nil))
		case gate.Elsewhere(err):
			req.Fail(kvcode.CodeOf(err))
		default:
			req.Reply(duplicateReply(code.StatusBusy, err))
		}
	})
}

func duplicateReply(s code.Status, err error) *rrdb.DuplicateResponse {
	number, hint := int32(s), ""
	if err != nil {
		hint = err.Error()
	}
	return &rrdb.DuplicateResponse{Error: &number, ErrorHint: &hint}
}

// nativeHeader is what a native message has in front of its argument: type and id of a field.
const nativeHeader = 3

// maxDuplicated limits the size of a request after conversion to changes. A multi-put names its
// hash key once but every change repeats it, so a small request can expand greatly.
const maxDuplicated = 32 << 20

// duplicatedPage turns requests into a page of changes, see feed.AppendBatch.
func duplicatedPage(entries []*rrdb.DuplicateEntry) ([]byte, error) {
	var changes feed.Writer
	changes.Reset(0)
	for i, e := range entries {
		call, raw := duplicated[e.Code.String()], e.RawMessage.Bytes()
		if call == nil || len(raw) < nativeHeader {
			return nil, fmt.Errorf("entry %d: %q with %d bytes is not a supported write", i, e.Code.String(), len(raw))
		}
		w := new(Write)
		if err := w.Read(call, raw[nativeHeader:]); err != nil || !w.Op.Valid() {
			return nil, fmt.Errorf("entry %d: malformed %s: %v", i, e.Code.String(), err)
		}
		if noteWrite(&changes, w.Op); len(changes.Bytes()) > maxDuplicated {
			return nil, fmt.Errorf("entry %d: the request writes more than %d bytes", i, maxDuplicated)
		}
	}
	if changes.Bytes() == nil {
		return nil, nil
	}
	return feed.AppendBatch(nil, 0, changes.Bytes()), nil
}

// noteWrite appends the puts and removes of w to changes. It stops early once maxDuplicated is
// exceeded, which the caller must check.
func noteWrite(changes *feed.Writer, w kv.Write) {
	switch w := w.(type) {
	case *kv.Put:
		changes.Put(w.Key, w.Value, w.Expire, false)
	case *kv.Remove:
		changes.Remove(w.Key)
	case *kv.Mutate:
		var stored []byte
		for i := 0; i < len(w.Mutations) && len(changes.Bytes()) <= maxDuplicated; i++ {
			m := &w.Mutations[i]
			if stored = key.AppendStored(stored[:0], w.HashKey, m.SortKey); m.Kind == kv.KindRemove {
				changes.Remove(stored)
			} else {
				changes.Put(stored, m.Value, m.Expire, false)
			}
		}
	}
}
