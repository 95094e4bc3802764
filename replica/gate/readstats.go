package gate

import "github.com/arionkv/arion/kv"

// readSummary is what the statistics keep of a read of several records.
type readSummary struct{ work kv.Work }

// noteRead is where such a read ends, before it is accounted for and answered.
func (p *Pass) noteRead(rows *kv.Rows) { p.lastRead = readSummary{work: rows.Work} }

func (p *Pass) observeSlot(bytes int) { p.replica.Load.Slots.Observe(p.slot, p.Op, bytes) }
