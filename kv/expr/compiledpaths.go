package expr

// compiledPaths lets a Document locate all paths of a query in a single pass.
type compiledPaths struct {
	locator
	lists []compiledList
}

// compiledList maps each path in a list to its field in the fieldTree. The field is 0 if the tree does not
// contain all steps of the path.
type compiledList struct {
	paths  *Paths
	fields []int
}

// CompilePaths prepares d to read the given lists of paths faster, starting with the next call to d.Reset. Like
// CompileFilter, it does not change any result, and must not be used to evaluate writes. It reports whether any
// of the paths refers to anything but the value.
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

// fieldOf returns the fieldTree field for the ith path of p, or 0 if the path was not compiled.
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

// TryAdd is a fast path for s.Add(d.Value(p, i)) when the path is compiled. It reports whether it added a
// number. If it returns false, s is unchanged.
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
