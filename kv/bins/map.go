package bins

// mapPartial is a write flag. Together with writeNoFail, it skips only the rejected entries instead
// of the whole operation.
const mapPartial = 8

// mapChanges maps opcodes to the operations that modify a map, except for the removals in gets.
// Opcodes 65 to 70 are add, put and replace, each for one entry and for several.
var mapChanges = map[byte]func(*collection, *arguments) (value, uint8){
	64: setOrder,
	65: func(c *collection, a *arguments) (value, uint8) { return c.putAll(a, a.entry(), writeCreateOnly) },
	66: func(c *collection, a *arguments) (value, uint8) { return c.putAll(a, a.of(kindMap), writeCreateOnly) },
	67: func(c *collection, a *arguments) (value, uint8) { return c.putAll(a, a.entry(), 0) },
	68: func(c *collection, a *arguments) (value, uint8) { return c.putAll(a, a.of(kindMap), 0) },
	69: func(c *collection, a *arguments) (value, uint8) { return c.putAll(a, a.entry(), writeUpdateOnly) },
	70: replaceAll,
	73: func(c *collection, a *arguments) (value, uint8) { return c.increment(a, false) },
	74: func(c *collection, a *arguments) (value, uint8) { return c.increment(a, true) },
	75: clearAll,
}

// replaceAll overwrites existing entries. It never creates a map, even if there are no entries to write.
func replaceAll(c *collection, a *arguments) (value, uint8) {
	if c.absent && !a.level13 {
		return value{}, ElementNotFound
	}
	return c.putAll(a, a.of(kindMap), writeUpdateOnly)
}

// entry returns a map of one entry, whose key and value are the next arguments.
func (a *arguments) entry() *collection {
	key, v := a.stored(), a.stored()
	a.bad = a.bad || !isKey(next(key).kind)
	return &collection{kind: kindMap, keys: [][]byte{key}, values: [][]byte{v}}
}

// putAll writes the entries of add and returns the new size of the map. flags are the write flags
// implied by the opcode; the request may add more. Both maps must be sorted by key.
func (c *collection) putAll(a *arguments, add *collection, flags int64) (value, uint8) {
	order := a.integerOr(0)
	flags |= a.integerOr(0)
	if a.bad {
		return value{}, Parameter
	}
	offered := len(add.keys)
	add, code := c.allowed(add, flags)
	if code != OK {
		return value{}, code
	}
	c.declined = offered > 0 && len(add.keys) == 0
	c.create(order)
	c.merge(add)
	return size(c, a)
}

// allowed applies writeCreateOnly and writeUpdateOnly to each key of add, and returns the entries
// to write. It may modify add, but not c.
func (c *collection) allowed(add *collection, flags int64) (*collection, uint8) {
	if flags&(writeCreateOnly|writeUpdateOnly) == 0 {
		return add, OK
	}
	refused, code := []int(nil), OK
	for i, key := range add.keys {
		switch _, found := c.findKey(key); {
		case found && flags&writeCreateOnly != 0:
			refused, code = append(refused, i), ElementExists
		case !found && flags&writeUpdateOnly != 0:
			refused, code = append(refused, i), ElementNotFound
		}
	}
	switch {
	case len(refused) == 0:
		return add, OK
	case flags&writeNoFail == 0:
		return nil, code
	case flags&mapPartial == 0:
		return &collection{kind: kindMap}, OK
	}
	add.remove(refused)
	return add, OK
}

// merge merges add into c, both sorted by key. For a key in both, the value from add wins.
func (c *collection) merge(add *collection) {
	if len(add.keys) <= 1 {
		for i, key := range add.keys {
			c.put(key, add.values[i])
		}
		return
	}
	var keys, values [][]byte
	for j, key := range add.keys {
		// Move the old entries in front of key over, and skip the one that it replaces.
		n, found := c.findKey(key)
		keys = append(append(keys, c.keys[:n]...), key)
		values = append(append(values, c.values[:n]...), add.values[j])
		if found {
			n++
		}
		c.keys, c.values = c.keys[n:], c.values[n:]
	}
	c.keys, c.values, c.ranks = append(keys, c.keys...), append(values, c.values...), nil
}

// increment adds to or subtracts from the value of a key, creating the entry and the map if
// necessary, and returns the new value.
func (c *collection) increment(a *arguments, minus bool) (value, uint8) {
	key, by := a.stored(), a.amount()
	order := a.integerOr(0)
	if a.bad || !isKey(next(key).kind) {
		return value{}, Parameter
	}
	var old []byte
	if i, found := c.findKey(key); found {
		old = c.values[i]
	}
	sum, code := plus(old, by, minus)
	if code != OK {
		return value{}, code
	}
	c.create(order)
	c.put(key, sum)
	return unpacked(sum), OK
}
