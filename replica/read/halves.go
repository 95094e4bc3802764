package read

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/replica/engine"
)

// lookUpInParts looks up keys with one call of the engine, and halves a batch that the engine finds too large. It calls
// visit whenever p holds the next part, which begins at keys[first], until visit says stop or fails.
func lookUpInParts(src Source, keys [][]byte, p *engine.Page, visit func(first int) (stop bool, err error)) (stop bool, err error) {
	for first, n := 0, len(keys); first < len(keys) && !stop && err == nil; {
		n = min(n, len(keys)-first)
		switch failed := src.MultiGet(keys[first:first+n], p); {
		case failed == nil:
			stop, err = visit(first)
			first += n
		case errors.Is(failed, engine.ErrTooMuch) && n > 1:
			n /= 2
		default:
			err = fmt.Errorf("get %d records: %w", n, failed)
		}
	}
	return stop, err
}
