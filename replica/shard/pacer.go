package shard

// Pacer bounds the rate of background work.
type Pacer interface {
	// Wait blocks until so many more bytes may go. It returns false if stop closes first.
	Wait(bytes int, stop <-chan struct{}) bool
}

// pace is p.Wait for a Pacer that may be nil, which does not limit.
func pace(p Pacer, bytes int, stop <-chan struct{}) bool {
	if p == nil {
		return !isClosed(stop)
	}
	return p.Wait(bytes, stop)
}
