package redis

// spares holds request and unit objects for reuse. A connection returns these objects to the front's pool while
// it waits for commands, so an idle connection holds none. Thousands of busy connections can then share a small
// number of objects, which stay in the CPU cache.
type spares struct {
	requests []*request
	units    []*unit
}

// spare returns the batch's spares, borrowing them from the front's pool if necessary.
func (b *batch) spare() *spares {
	if b.borrowed == nil {
		b.borrowed, _ = b.s.front.spares.Get().(*spares)
	}
	if b.borrowed == nil {
		b.borrowed = new(spares)
	}
	return b.borrowed
}

// returnSpares returns the batch's spares to the front's pool. It must not be called while any result of the
// batch is still in use.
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
