package shard

// Pacer limits the rate of background work.
type Pacer interface {
	// Wait blocks until the given number of bytes may be processed. It returns false if stop is closed first.
	Wait(bytes int, stop <-chan struct{}) bool
}

// pace calls p.Wait. A nil Pacer imposes no limit.
func pace(p Pacer, bytes int, stop <-chan struct{}) bool {
	if p == nil {
		return !isClosed(stop)
	}
	return p.Wait(bytes, stop)
}
