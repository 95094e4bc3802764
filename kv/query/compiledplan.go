package query

import "github.com/arionkv/arion/kv/expr"

// Compile speeds up Passes and the Reducer, without changing their results or the plan's Cost. It must be
// called before the first record is processed.
func (p *Plan) Compile() {
	if p.Where != nil {
		p.compiled = expr.CompileFilter(p.Where)
	}
	if p.shown != nil {
		expr.CompilePaths(p.shown, p.Fields)
	}
	switch r := p.Reducer.(type) {
	case *grouping:
		r.ignoresKeys = !expr.CompilePaths(&r.document, r.arguments, r.groupBy)
	case *topReducer:
		expr.CompilePaths(&r.document, p.order.paths)
	}
}
