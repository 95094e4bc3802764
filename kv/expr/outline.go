package expr

// An Outline says what a term of a query reads.
type Outline struct {
	// Paths lists the paths in the term, in canonical form.
	Paths []string
	// Aggregated is true if the term contains an aggregate.
	Aggregated bool
}

// OutlineOf parses a term, which may contain aggregates.
func OutlineOf(text string) (o Outline, _ error) {
	p := newParser(text, nil)
	p.aggregates = true
	t, err := p.item()
	if err != nil {
		return o, err
	}
	for n := range t.nodes() {
		if n.readsPath() {
			o.Paths = append(o.Paths, string(n.appendText(nil, false)))
		}
		o.Aggregated = o.Aggregated || n.isAggregate()
	}
	return o, nil
}
