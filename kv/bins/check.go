package bins

// maxDepth bounds the nesting of a client's value, the steps of a path and the nesting of an
// expression. All three are processed recursively, and a stack overflow cannot be recovered from.
const maxDepth = 64

// stored validates and normalizes a value from a client: maps are sorted by key and ordered lists
// by value. It returns b itself if that is normalized already, and nil if b is malformed or
// contains a wildcard, infinity or a duplicate map key.
func stored(b []byte) []byte {
	c := check{rest: b}
	switch valid := c.value(0); {
	case !valid || len(c.rest) > 0 || c.pattern:
		return nil
	case c.disorder:
		return arranged(b)
	}
	return b
}

// argument reports whether b is a value that others may be compared with.
func argument(b []byte) bool {
	c := check{rest: b}
	return c.value(0) && len(c.rest) == 0
}

// check validates a MessagePack value in one pass. It notes whether the value needs normalizing, so
// that one in stored order is accepted without being rebuilt.
type check struct {
	rest     []byte
	pattern  bool // there is a wildcard, or infinity
	disorder bool // there is a list or map in an order in which it is not stored
}

// value consumes one value with all that is nested in it. depth counts the collections around it.
func (c *check) value(depth int) (valid bool) {
	h := next(c.rest)
	c.rest = c.rest[h.size:]
	switch h.kind {
	case invalid, kindPlain:
		return false
	case kindWildcard, kindInfinity:
		c.pattern = true
	case kindList:
		c.disorder = c.disorder || h.flags&^ordered != 0
		return depth < maxDepth && c.list(&h, depth+1)
	case kindMap:
		c.disorder = c.disorder || h.flags&^(ordered|byValue) != 0 || h.flags == byValue
		return depth < maxDepth && c.entries(&h, depth+1)
	}
	return true
}

func (c *check) list(h *head, depth int) bool {
	for i, last := 0, c.rest; i < h.count; i++ {
		this := c.rest
		if !c.value(depth) {
			return false
		}
		if h.flags&ordered != 0 && i > 0 && compare(last, this) > 0 {
			c.disorder = true
		}
		last = this
	}
	return true
}

// entries consumes the content of a map. Equal neighbors count as disorder, which leaves it to
// arranged to find all duplicate keys after sorting.
func (c *check) entries(h *head, depth int) bool {
	for i, last := 0, c.rest; i < h.count; i += 2 {
		this := c.rest
		if !isKey(next(this).kind) || !c.value(depth) || !c.value(depth) {
			return false
		}
		if i > 0 && compare(last, this) >= 0 {
			c.disorder = true
		}
		last = this
	}
	return true
}

// isKey tells what may be a key in a map.
func isKey(k kind) bool { return k == kindInteger || k == kindText || k == kindBytes }

// arranged puts all lists and maps in b in the order in which they are stored. It
// returns nil if a map has a key twice.
func arranged(b []byte) []byte {
	if k := next(b).kind; k != kindList && k != kindMap {
		return b
	}
	c := open(b)
	for i := range c.values {
		if c.values[i] = arranged(c.values[i]); c.values[i] == nil {
			return nil
		}
	}
	c.sort()
	for i := 1; i < len(c.keys); i++ {
		if compare(c.keys[i-1], c.keys[i]) == 0 {
			return nil
		}
	}
	c.flags = orderFlags(c.kind, int64(c.flags))
	return c.pack()
}

// orderFlags keeps the flags that determine a collection's order. The others ask for index
// structures that this implementation does not have.
func orderFlags(k kind, flags int64) byte {
	if flags&ordered == 0 {
		return 0
	}
	if k == kindList {
		return ordered
	}
	return byte(flags) & (ordered | byValue)
}
