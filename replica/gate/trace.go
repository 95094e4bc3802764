package gate

import (
	"time"

	"github.com/arionkv/arion/internal/tracing"
)

// Traced is a Caller whose protocol can name the client's span.
type Traced interface{ TraceParent() *[24]byte }

// export offers a finished request to the tracer, which must not be nil. Requests that were slow,
// or that their client traces, are recorded up to the tracer's rate limit; the others are sampled.
// Spans contain neither keys nor values.
//
// It must run before the Caller is answered, because the answer may recycle the request that holds
// the client's span id.
func (p *Pass) export(now time.Time, slow bool, refused error) {
	var parent *[24]byte
	if c, ok := p.caller.(Traced); ok {
		parent = c.TraceParent()
	}
	if !p.gate.tracer.Sample(slow || parent != nil, now) {
		return
	}
	r := tracing.Request{Parent: parent, Operation: p.Op.String(), Client: p.caller.Peer(), Begin: p.begin, Err: refused}
	if p.table != nil && p.replica != nil {
		r.Table, r.Shard = p.table.Name, p.replica.Name()
	}
	if refused != nil { // the shard may not have got to note its times
		r.Stages = []tracing.Stage{{Name: "refused", Took: now.Sub(p.begin)}}
	} else {
		r.Stages = p.stages(now)
	}
	p.gate.tracer.Record(r)
}
