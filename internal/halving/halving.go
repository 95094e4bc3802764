// Package halving divides a write that a server has refused as too large. A sender cannot tell that size in advance,
// since it depends on the index entries of the stored records.
package halving

import "errors"

// Write passes all items to write, in their order. Whenever that fails with tooLarge, it tries again with half as many.
// It returns the number of items in the calls that have succeeded.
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
