package gate

import (
	"fmt"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/tracing"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/hotkey"
)

// slowKeyLen is how much of a hash key the log shows.
const slowKeyLen = 64

// loggedKey shows at most limit bytes of a key, and "..." if it has more.
func loggedKey(m setting.Model, k []byte, limit int) string {
	if len(k) > limit {
		return hotkey.Text(m, k[:limit]) + "..."
	}
	return hotkey.Text(m, k)
}

// describeIfSlow returns nil unless the request took as long as its table's threshold. It must run
// before the Caller is answered, because the hash key aliases its request.
func (p *Pass) describeIfSlow(now time.Time) *ops.SlowRequest {
	threshold := p.table.Settings.SlowQuery
	took := now.Sub(p.begin)
	if threshold <= 0 || took < threshold {
		return nil
	}
	r := &ops.SlowRequest{UnixMS: now.UnixMilli(), Partition: p.Partition,
		Request: p.Op.String(), TookMS: milliseconds(took), Client: p.caller.Peer(), HashKey: p.firstKey()}
	r.User = p.gate.guard.Name(p.Who)
	r.Filter, r.Index = p.lastRead.filter, p.lastRead.index
	r.Examined, r.Returned = p.lastRead.examined, p.lastRead.returned
	var stages []string
	for _, st := range p.stages(now) {
		if st.Took > 0 {
			stages = append(stages, fmt.Sprintf("%s %v", st.Name, milliseconds(st.Took)))
		}
	}
	r.Stages = strings.Join(stages, ", ")
	return r
}

// firstKey is the key by which the slow log shows a request; "" if it names none.
func (p *Pass) firstKey() (first string) {
	p.eachKey(p.Model, func(k []byte) {
		if first == "" {
			first = loggedKey(p.Model, k, slowKeyLen)
		}
	})
	return first
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()/100) / 10 }

// logSlow counts a slow request and adds it to the slow log. At most one line per table and
// slowLogInterval is logged; it includes the number of lines suppressed.
func (p *Pass) logSlow(r *ops.SlowRequest) {
	r.Shard = p.replica.Name()
	p.replica.Load.Slow.Add(1)
	p.gate.slowLog.add(*r)
	more, ok := p.gate.slow.Allow(p.table.Name)
	if !ok {
		return
	}
	log := p.gate.log.WithField("user", r.User)
	if r.Examined > 0 || r.Filter != "" {
		log = log.WithFields(logrus.Fields{
			"filter": r.Filter, "index": r.Index, "examined": r.Examined, "returned": r.Returned,
		})
	}
	log.WithFields(logrus.Fields{
		"table": p.table.Name, "shard": r.Shard, "partition": p.Partition, "request": r.Request, "hash_key": r.HashKey, "client": r.Client,
		"took_ms": r.TookMS, "stages_ms": r.Stages, "not_logged": more,
	}).Warn("slow request")
}

// stages divides the request's duration at the timestamps that it collected. A stage without a
// timestamp gets 0, and its time counts towards the next one.
func (p *Pass) stages(now time.Time) []tracing.Stage {
	last := p.begin
	until := func(name string, t time.Time) tracing.Stage {
		if t.IsZero() || t.Before(last) {
			return tracing.Stage{Name: name}
		}
		st := tracing.Stage{Name: name, Took: t.Sub(last)}
		last = t
		return st
	}
	held := until("held", p.admitted)
	if p.Op.Write() {
		return []tracing.Stage{
			held,
			until("queue", p.trace.Proposed), until("raft", p.trace.Applying),
			until("apply", p.trace.Stored), until("reply", now),
		}
	}
	return []tracing.Stage{held, until("barrier", p.barrier), until("queue", p.started), until("engine", now)}
}
