package feed

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPiecesOfEverySizeMakeUpTheirPage(t *testing.T) {
	list := func(page []byte) (all []string) {
		require.NoError(t, EachBatch(page, func(version uint64, batch []byte) error {
			place := 0
			return Read(batch, func(c *Change) error {
				place += 1 + c.Skipped
				all = append(all, fmt.Sprintf("%v %v %q %v %v", version, place, c.Key, c.Old, c.Ends))
				return nil
			})
		}))
		return all
	}
	pageAfter := func(after uint64) (page []byte) {
		for version := after + 1; version <= 3; version++ {
			var w Writer
			w.Reset(version)
			for i := range byte(7) {
				w.Replaces([]byte{i})
				w.Put([]byte{i}, make([]byte, 5*i), 0, true)
			}
			w.End()
			page = AppendBatch(page, version, w.Bytes())
		}
		page, err := Select(page, func(c *Change) bool { return c.Key[0]%3 != 0 })
		require.NoError(t, err)
		return page
	}
	for size := range 400 {
		var joined []byte
		for p := (Piece{More: true}); p.More; {
			var err error
			p, err = CutPiece(pageAfter(p.End.Version), p.End, size)
			require.NoError(t, err)
			require.NotEmpty(t, p.Page)
			joined = append(joined, p.Page...)
		}
		require.Equal(t, list(pageAfter(0)), list(joined), size)
	}
}
