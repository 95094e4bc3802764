package feed

import "errors"

// Point is a position that may lie within a version: behind all changes up to Version, and behind those of the next
// version up to Place.
type Point struct {
	Version uint64
	Place   int
}

// Piece is a part of a page that is too large for one reply.
type Piece struct {
	Page []byte
	// More says that changes were cut off. They begin behind End, at the time StampMS.
	More    bool
	End     Point
	StampMS uint64
}

var errPieceFull = errors.New("the piece is full")

// CutPiece returns the changes of a page behind a point, as many as fit about maxBytes, but at least one. They keep
// their places. Errors wrap ErrMalformed.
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
