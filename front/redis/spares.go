package redis

// spares are requests and units that can be used again. A connection gives them to the front while it waits for
// commands. An idle connection thus keeps none, and thousands of busy ones share a few, which stay in the
// processor's cache.
type spares struct {
	requests []*request
	units    []*unit
}

// spare returns the spares of the batch, and borrows them first if it has none.
func (b *batch) spare() *spares {
	if b.borrowed == nil {
		b.borrowed, _ = b.s.front.spares.Get().(*spares)
	}
	if b.borrowed == nil {
		b.borrowed = new(spares)
	}
	return b.borrowed
}

// returnSpares must not be called while a result of the batch is in use.
func (b *batch) returnSpares() {
	if b.borrowed != nil {
		b.s.front.spares.Put(b.borrowed)
		b.borrowed = nil
	}
}

func reuse[T any](spare *[]*T) *T {
	n := len(*spare)
	if n == 0 {
		return new(T)
	}
	v := (*spare)[n-1]
	*spare = (*spare)[:n-1]
	return v
}
