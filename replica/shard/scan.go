package shard

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// The size of the pages in which background work reads the engine. Larger ones cross into C++ less
// often, and hold more memory per scan.
const (
	pageRows  = 1024
	pageBytes = 1 << 20
)

// errEnough is what a visitor returns to end a scan early. The scan then succeeds.
var errEnough = errors.New("enough rows")

// scanRecords calls visit for the rows that o selects, until it returns an error. A row without a
// record header is corruption. The slices are valid only during the call. All rows come from one
// view, so visit may write to the engine.
func scanRecords(e engine.Engine, o engine.IterOptions, visit func(k, value []byte, h record.Header) error) error {
	it, err := e.NewIter(o)
	if err != nil {
		return err
	}
	defer it.Close()
	var page engine.Page
	for {
		if err := it.Next(pageRows, pageBytes, &page); err != nil || page.Len() == 0 {
			return err
		}
		for i := range page.Len() {
			h, value, err := record.Decode(page.Value(i))
			if err != nil {
				return fmt.Errorf("record %x: %w: %w", page.Key(i), engine.ErrCorruption, err)
			}
			if err := visit(page.Key(i), value, h); errors.Is(err, errEnough) {
				return nil
			} else if err != nil {
				return err
			}
		}
	}
}
