package query

import "github.com/arionkv/arion/kv/expr"

// Compile makes Passes and the Reducer faster, and changes neither their results nor the plan's Cost. It must precede
// the first record.
func (p *Plan) Compile() {
	if p.Where != nil {
		p.compiled = expr.CompileFilter(p.Where)
	}
	switch r := p.Reducer.(type) {
	case *grouping:
		r.ignoresKeys = !expr.CompilePaths(&r.document, r.arguments, r.groupBy)
	case *topReducer:
		expr.CompilePaths(&r.document, p.order.paths)
	}
}
