package engine

// InPlaceIter is an Iter that can show rows where they lie, without copying them into a page. A layer that wraps an
// Iter does not inherit this ability, so it sees all rows unless it implements NextInPlace itself.
type InPlaceIter interface {
	Iter
	// NextInPlace goes over the same rows as Next. It may offer the first of them to c, and puts the others into p,
	// from the one that c declines at the latest. It sets p.Consumed even if it fails, and holds no lock while c runs.
	NextInPlace(maxRows, maxBytes int, p *Page, c Consumer) error
}

// Consumer is offered rows in the order of a walk.
type Consumer interface {
	// Consume reports whether it has dealt with a row. It must neither keep nor change the bytes.
	Consume(key, value []byte) bool
}

// Consumed describes the rows in front of a page that a Consumer has dealt with.
type Consumed struct {
	Rows, Bytes int
	LastKey     []byte
}

// NextInPlace is it.NextInPlace if there is such a method and c is not nil, and otherwise it.Next.
func NextInPlace(it Iter, maxRows, maxBytes int, p *Page, c Consumer) error {
	if inPlace, ok := it.(InPlaceIter); ok && c != nil {
		return inPlace.NextInPlace(maxRows, maxBytes, p, c)
	}
	return it.Next(maxRows, maxBytes, p)
}

// WalkedRows is Len with the consumed rows. It is 0 only at the end of a walk.
func (p *Page) WalkedRows() int { return p.Consumed.Rows + p.Len() }

// WalkedBytes is Bytes with the consumed rows.
func (p *Page) WalkedBytes() int { return p.Consumed.Bytes + p.Bytes() }

// LastKey returns the key of the last row, consumed or not. There must be one.
func (p *Page) LastKey() []byte {
	if p.Len() == 0 {
		return p.Consumed.LastKey
	}
	return p.Key(p.Len() - 1)
}
