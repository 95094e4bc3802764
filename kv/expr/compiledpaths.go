package expr

// compiledPaths is what a Document needs to find all paths of a query in one pass.
type compiledPaths struct {
	locator
	lists []compiledList
}

// compiledList has the field of each path in a list, or 0 if the tree does not hold all of its steps.
type compiledList struct {
	paths  *Paths
	fields []int
}

// CompilePaths makes a Document read some lists of paths faster, from its next Reset on. Like CompileFilter, it changes
// no result and is only for reads. It reports whether any of the paths reads a key.
func CompilePaths(d *Document, lists ...*Paths) (needsKeys bool) {
	c := &compiledPaths{locator: locator{tree: newFieldTree()}}
	for _, p := range lists {
		fields := make([]int, p.Len())
		for i := range fields {
			field, rest := c.tree.add(p.list[i].steps)
			if len(rest) == 0 {
				fields[i] = field
			}
			needsKeys = needsKeys || p.list[i].root != rootValue
		}
		c.lists = append(c.lists, compiledList{p, fields})
	}
	d.compiled = c
	return needsKeys
}

// fieldOf returns the field of the ith path, or 0 if it has not been compiled.
func (d *Document) fieldOf(p *Paths, i int) int {
	if d.compiled != nil {
		for _, list := range d.compiled.lists {
			if list.paths == p {
				return list.fields[i]
			}
		}
	}
	return 0
}

// TryAdd is a shortcut for s.Add(d.Value(p, i)) with a compiled path. It reports whether it has added a number, and
// otherwise leaves the sum as it is.
func (d *Document) TryAdd(s *Sum, p *Paths, i int) bool {
	field := d.fieldOf(p, i)
	if field == 0 || p.list[i].function != noFunction || d.json() == nil {
		return false
	}
	halves, ok := fixedPointAt(d.doc, d.compiled.start(field), s.decimals)
	if !ok || halves&1 != 0 || !s.hasRoom() {
		return false
	}
	s.small += halves >> 1
	return true
}
