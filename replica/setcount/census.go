package setcount

// Census is a count of all records of one moment, while later writes continue. Its fields are guarded by the mutex of
// its Tally.
type Census struct {
	counts
	tally *Tally
	// truncated has the sets that were truncated after the census's moment. The empty name stands for all.
	truncated map[string]bool
}

// Begin starts a census, and abandons any earlier one. The caller must read the records as they are now: with all
// changes that Apply has received, and without any others.
func (t *Tally) Begin() *Census {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.census = &Census{tally: t, truncated: map[string]bool{}}
	return t.census
}

// follow applies changes that were made after the census's moment.
func (c *Census) follow(changes *Changes) {
	c.apply(changes)
	for _, one := range changes.list {
		if one.truncate && len(c.truncated) < maxSets {
			c.truncated[one.set] = true
		}
	}
}

// Found counts the records that were added to page, and empties it.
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

// End finishes the census. If it is complete, its result replaces the counts.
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
