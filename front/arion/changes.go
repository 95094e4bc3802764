package arion

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/changefeed"
)

const (
	// maxPage is the maximum size of the changes in one reply, in bytes. maxWait is the longest time that a
	// request waits for a change.
	maxPage = 4 << 20
	maxWait = 30 * time.Second
	// maxPiece is the size above which the changes of a single version are split across replies, so that each
	// reply fits in a frame.
	maxPiece = 16 << 20
)

// changes handles a long poll of the change feed. It waits in a separate goroutine, so that the connection
// can continue to serve other requests.
func (f *Front) changes(req *rpc.Request, arg *arion.ChangesRequest) {
	go func() {
		defer req.Rescue()
		ctx, cancel := context.WithTimeout(context.Background(), min(time.Duration(arg.WaitMs)*time.Millisecond, maxWait))
		defer cancel()
		pieceBytes := 0
		if arg.Place != nil {
			pieceBytes = maxPiece
		}
		got, err := changefeed.Read(ctx, f.gate, changefeed.Follow{
			Who: req.Who(), Table: req.AppID, Slot: uint16(arg.Slot),
			After:    feed.Position{History: uint64(arg.History), Version: uint64(arg.Version)},
			MaxBytes: min(int(arg.MaxBytes), maxPage), Afford: req.Afford, Copy: arg.Copy, From: arg.CopyFrom,
			Marked:  arg.Transactions != nil && *arg.Transactions,
			Details: arg.GetDetails(), End: uint32(arg.GetEndSlot()), Oldest: arg.GetOldest(), Filter: arg.Filter,
			Departures: arg.GetDepartures(), Place: int(arg.GetPlace()), PieceBytes: pieceBytes,
			SinceMS: uint64(arg.GetSinceMs()),
		})
		switch c := kvcode.CodeOf(err); {
		case err == nil:
			req.Reply(&arion.ChangesResponse{
				Err: base.ErrorCodeOf(code.OK), Page: got.Page, History: int64(got.At.History), Version: int64(got.At.Version),
				UntilMs: int64(got.UntilMS), EndSlot: int32(got.Slots.To), CopyNext: got.Next,
				Model: int32(got.Model), Filtered: &got.Filtered, Place: new(int32(*got.Place)),
				Parts: new(int64(got.Parts)),
			})
		case c == code.InvalidVersion, c == code.OperationDisabled,
			c == code.InvalidParameters && (len(arg.Filter) > 0 || arg.SinceMs != nil):
			req.Reply(&arion.ChangesResponse{Err: base.ErrorCodeOf(c), Hint: err.Error(), Page: []byte{}, CopyNext: []byte{}})
		default:
			req.Fail(c)
		}
	}()
}
