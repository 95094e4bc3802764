package expr

// Extract is like the function Extract for d's row, but validates the JSON only once for all paths. The result may
// share memory with the row.
func (d *Document) Extract(p *Paths, i int) []byte {
	one := &p.list[i]
	if one.function != noFunction || one.root != rootValue || len(one.steps) == 0 || one.wildcards() > 0 {
		return Extract(p, i, d.row)
	}
	start := d.locate(p, i)
	if start < 0 {
		return nil
	}
	end := skipValue(d.doc, start)
	return d.doc[start:end:end]
}
