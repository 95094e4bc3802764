package setcount

// A Census counts all records as of one point in time, while writes continue. Its fields are guarded by its
// Tally's mutex.
type Census struct {
	counts
	tally *Tally
	// truncated holds the sets that were truncated after the census started. The empty name means all sets.
	truncated map[string]bool
}

// Begin starts a census, and abandons any earlier one. The caller must count the records exactly as they are
// now, including all changes that have been passed to Apply and no others.
func (t *Tally) Begin() *Census {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.census = &Census{tally: t, truncated: map[string]bool{}}
	return t.census
}

// follow applies changes that were made after the census started.
func (c *Census) follow(changes *Changes) {
	c.apply(changes)
	for _, one := range changes.list {
		if one.truncate && len(c.truncated) < maxSets {
			c.truncated[one.set] = true
		}
	}
}

// Found adds the records in page to the census, and resets page.
func (c *Census) Found(page *Changes) {
	c.tally.mu.Lock()
	defer c.tally.mu.Unlock()
	for _, one := range page.list {
		if !c.truncated[""] && !c.truncated[one.set] {
			c.add(one.set, one.by)
		}
	}
	c.firstExpiry = earlier(c.firstExpiry, page.firstExpiry)
	page.reset()
}

// End finishes the census. If complete is set, its result replaces the Tally's counts.
func (c *Census) End(complete bool) {
	t := c.tally
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.census != c {
		return
	}
	t.census = nil
	if complete {
		t.current, t.counted = c.counts, true
	}
}
