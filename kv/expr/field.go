package expr

// Extract is like the function Extract for d's row, but validates the JSON only once for all paths. The result may
// share memory with the row.
func (d *Document) Extract(p *Paths, i int) []byte {
	t := &p.list[i]
	switch one := &t.path; {
	case t.tag != tagPath && t.depth == 0:
		return d.compute(p, i).shown()
	case one.function != noFunction || one.root != rootValue || len(one.steps) == 0 || t.depth > 0:
		return Extract(p, i, d.row)
	}
	start := d.locate(p, i)
	if start < 0 {
		return nil
	}
	end := skipValue(d.doc, start)
	return d.doc[start:end:end]
}

// shown returns the JSON of a result for a reader, or nil if it is missing.
func (r *result) shown() []byte {
	switch {
	case r.kind == kindMissing:
		return nil
	case r.json != nil:
		return r.json[:skipValue(r.json, 0)]
	}
	return Value{r.as(kindNumber)}.JSON()
}
