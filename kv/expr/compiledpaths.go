package expr

import "slices"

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
	// located has the fields of each computed term.
	located [][]locatedField
	// fixed is nil for each term that TryAdd cannot compute.
	fixed []*fixedTerm
}

// CompilePaths prepares d to read the given lists of paths faster, starting with the next call to d.Reset. Like
// CompileFilter, it does not change any result, and must not be used to evaluate writes. It reports whether any
// of the paths refers to anything but the value.
func CompilePaths(d *Document, lists ...*Paths) (needsKeys bool) {
	c := &compiledPaths{locator: locator{tree: newFieldTree()}}
	for _, p := range lists {
		list := compiledList{p, make([]int, p.Len()), make([][]locatedField, p.Len()), make([]*fixedTerm, p.Len())}
		for i := range list.fields {
			t := &p.list[i]
			list.located[i] = c.tree.addTerms(slices.Values([]*term{t}))
			if t.tag == tagPath && list.located[i] != nil {
				list.fields[i] = list.located[i][0].field
			}
			list.fixed[i] = compileFixed(t, c.tree)
			needsKeys = needsKeys || t.has(func(n *term) bool { return n.readsPath() && n.path.root != rootValue })
		}
		c.lists = append(c.lists, list)
	}
	d.compiled = c
	return needsKeys
}

// compiledList returns nil if p was not compiled.
func (d *Document) compiledList(p *Paths) *compiledList {
	if d.compiled != nil {
		for i := range d.compiled.lists {
			if list := &d.compiled.lists[i]; list.paths == p {
				return list
			}
		}
	}
	return nil
}

// fieldOf returns the fieldTree field for the ith path of p, or 0 if the path was not compiled.
func (d *Document) fieldOf(p *Paths, i int) int {
	if list := d.compiledList(p); list != nil {
		return list.fields[i]
	}
	return 0
}

// TryAdd is a fast path for s.Add(d.Value(p, i)) when the term is compiled. It reports whether it added a
// number. If it returns false, the sum is unchanged.
func (d *Document) TryAdd(s *Sum, p *Paths, i int) bool {
	list := d.compiledList(p)
	if list == nil || list.fixed[i] == nil || d.json() == nil || !s.hasRoom() {
		return false
	}
	x, exact := list.fixed[i].compute(&d.compiled.locator)
	if !exact {
		return false
	}
	if x = x.trimmed(s.decimals); x.decimals > s.decimals {
		s.extend(x.decimals)
	}
	n, fits := x.scaled(s.decimals)
	if fits {
		s.small += n
	}
	return fits
}
