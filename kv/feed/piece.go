package feed

import "errors"

// Point is a position in the feed that may be in the middle of a version. It is after all changes up to
// Version, and after the first Place changes of the next version.
type Point struct {
	Version uint64
	Place   int
}

// Piece is one part of a page, for when the whole page is too large for a single reply.
type Piece struct {
	Page []byte
	// More is true if the page has further changes. They start after End, and the first has the timestamp
	// StampMS.
	More    bool
	End     Point
	StampMS uint64
}

var errPieceFull = errors.New("the piece is full")

// CutPiece returns the changes in a page that follow the given Point. It returns as many as fit in about
// maxBytes, and at least one. The changes keep their positions within their batch. Errors wrap ErrMalformed.
func CutPiece(page []byte, after Point, maxBytes int) (p Piece, _ error) {
	w := Writer{keepsPlaces: true}
	err := EachBatch(page, func(version uint64, batch []byte) error {
		w.Reset(Stamp(batch))
		place, written := 0, 0
		err := Read(batch, func(c *Change) error {
			place += 1 + c.Skipped
			if version == after.Version+1 && place <= after.Place {
				return nil
			}
			size := len(p.Page) + len(w.Bytes())
			if size > 0 && size+len(c.Key)+len(c.Value)+len(c.Old) > maxBytes {
				p.End, p.StampMS = Point{Version: version - 1, Place: written}, Stamp(batch)
				return errPieceFull
			}
			w.addAfter(uint64(place-written-1), c)
			written = place
			if c.Ends {
				w.End()
			}
			return nil
		})
		if w.Bytes() != nil {
			p.Page = AppendBatch(p.Page, version, w.Bytes())
		}
		return err
	})
	p.More = errors.Is(err, errPieceFull)
	if p.More {
		return p, nil
	}
	return p, err
}
