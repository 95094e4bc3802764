package changefeed

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/auth/quota"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
)

var errFilterModel = fmt.Errorf(
	"%w: changes can only be filtered in tables with the \"records\" data model", kv.ErrInvalid)

// narrow applies f.Filter and f.PieceBytes to a page, reserves memory for the result, and charges the quota.
// The quota is also charged for the changes that the filter removed.
func (f *Follow) narrow(out *Changes, meter *quota.Meter) error {
	leftOut := len(out.Page)
	if err := f.match(out); err != nil {
		return err
	}
	leftOut -= len(out.Page)
	if err := f.cut(out); err != nil {
		return err
	}
	if !f.Afford(len(out.Page)) {
		return kv.ErrBusy
	}
	meter.Answered(leftOut+len(out.Page), time.Now())
	return nil
}

func (f *Follow) match(out *Changes) error {
	where, err := expr.DecodeFeedFilter(f.Filter)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", kv.ErrInvalid, err)
	case where == nil:
		return nil
	case out.Model != setting.ModelRecords:
		return errFilterModel
	}
	out.Page, err = feed.Matching(out.Page, where, f.Departures)
	out.Filtered = true
	return err
}

func (f *Follow) cut(out *Changes) error {
	out.Place = new(0)
	if f.Copy || f.PieceBytes == 0 || f.Place == 0 && len(out.Page) <= f.PieceBytes {
		return nil
	}
	piece, err := feed.CutPiece(out.Page, feed.Point{Version: f.After.Version, Place: f.Place}, f.PieceBytes)
	out.Page = piece.Page
	if piece.More {
		out.At.Version, out.Place = piece.End.Version, &piece.End.Place
		out.UntilMS = min(out.UntilMS, piece.StampMS)
	}
	return err
}
