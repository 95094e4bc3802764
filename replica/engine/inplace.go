package engine

// An InPlaceIter is an Iter that can pass rows to a Consumer directly from its own buffers, without copying
// them into a page. A layer that wraps an Iter does not inherit this ability, so it still sees every row
// unless it implements NextInPlace itself.
type InPlaceIter interface {
	Iter
	// NextInPlace advances over the same rows as Next. It may first offer rows to c, and copies the remaining
	// rows into p. Once c declines a row, that row and all later ones go into p. NextInPlace sets p.Consumed
	// even if it fails, and holds no lock while c runs.
	NextInPlace(maxRows, maxBytes int, p *Page, c Consumer) error
}

// A Consumer receives rows from NextInPlace in iteration order.
type Consumer interface {
	// Consume processes a row, or returns false to decline it. It must not retain or modify key and value.
	Consume(key, value []byte) bool
}

// Consumed summarises the rows that a Consumer processed before the first row of a page.
type Consumed struct {
	Rows, Bytes int
	LastKey     []byte
}

// NextInPlace calls the iterator's NextInPlace method if the iterator is an InPlaceIter and c is not nil.
// Otherwise it calls the iterator's Next method.
func NextInPlace(it Iter, maxRows, maxBytes int, p *Page, c Consumer) error {
	if inPlace, ok := it.(InPlaceIter); ok && c != nil {
		return inPlace.NextInPlace(maxRows, maxBytes, p, c)
	}
	return it.Next(maxRows, maxBytes, p)
}

// WalkedRows returns the number of rows in the page plus the rows consumed in place. It is 0 only at the end
// of an iteration.
func (p *Page) WalkedRows() int { return p.Consumed.Rows + p.Len() }

// WalkedBytes returns the size of the rows in the page plus the rows consumed in place.
func (p *Page) WalkedBytes() int { return p.Consumed.Bytes + p.Bytes() }

// LastKey returns the key of the last row, whether it is in the page or was consumed in place. There must be
// at least one row.
func (p *Page) LastKey() []byte {
	if p.Len() == 0 {
		return p.Consumed.LastKey
	}
	return p.Key(p.Len() - 1)
}
