// Package subbatch splits a write that a server has rejected as too large. The sender cannot compute the size
// in advance, because it depends on the index entries of the stored records.
package subbatch

import "errors"

// Write passes all items, in order, to the given callback, starting with a single batch. Whenever the callback
// returns the error given as tooLarge, Write halves the batch size and retries. It returns the number of items
// that were written successfully.
func Write[T any](items []T, tooLarge error, write func([]T) error) (written int, _ error) {
	size := len(items)
	for written < len(items) {
		size = min(size, len(items)-written)
		err := write(items[written : written+size])
		switch {
		case err == nil:
			written += size
		case errors.Is(err, tooLarge) && size > 1:
			size /= 2
		default:
			return written, err
		}
	}
	return written, nil
}
