package gate

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/querystats"
)

// readSummary is what the logs and the balancer learn of a read of several records.
type readSummary struct {
	filter, index      string
	examined, returned int64
	work               kv.Work
	// fansOut says that the read is a part of one that asks every shard.
	fansOut bool
}

// rankedModes name the selects that read records for a user.
var rankedModes = map[kv.SelectMode]string{
	kv.SelectRecords: "query", kv.SelectCount: "count", kv.SelectFold: "aggregate",
}

// rankedAs returns the ops.QueryKind.Request of a select, or "" if it is not ranked.
func rankedAs(q *kv.Select) string {
	name := rankedModes[q.Mode]
	// Without hints, a scan cannot be told from the later pages of a query that no index fits.
	seemsScan := q.Turn == kv.TurnUnknown && q.Mode == kv.SelectRecords && q.Settled && q.Chosen == 0
	if name != "" && (q.Scan || seemsScan) {
		return ops.RequestScan
	}
	return name
}

// noteRead is where such a read ends, before it is accounted for and answered.
func (p *Pass) noteRead(rows *kv.Rows) {
	p.lastRead = readSummary{examined: int64(rows.Work.Rows), returned: int64(rows.Count), work: rows.Work}
	q, isSelect := p.query.(*kv.Select)
	switch {
	case isSelect && rows.Selected != nil:
		p.noteSelect(q, rows)
	case p.Op == load.GetScanner || p.Op == load.Scan:
		cost := p.costOfRead(ops.RequestScan, rows, true) // its pages cannot be told from new scans
		p.gate.queries.Add(&cost, p.begin)
	}
}

func (p *Pass) noteSelect(q *kv.Select, rows *kv.Rows) {
	read := &p.lastRead
	read.filter = q.Where.ShapeWithout(q.ParameterSteps)
	if len(read.filter) > querystats.MaxFilterLen {
		read.filter = strings.ToValidUTF8(read.filter[:querystats.MaxFilterLen], "") + "..."
	}
	read.index = rows.Selected.Index
	read.returned = int64(rows.Selected.Count)
	read.fansOut = len(q.HashKey) == 0
	cost := ops.QueryCost{QueryKind: ops.QueryKind{TableID: p.table.ID}}
	if name := rankedAs(q); name != "" && rows.Selected.Obstacle == kv.NoObstacle {
		cost = p.costOfRead(name, rows, beginsQuery(q))
		cost.OneHashKey = !read.fansOut
		p.gate.queries.Add(&cost, p.begin)
	}
	if p.buildsIndex() { // the query could not have used it, and is no sign that it is unused
		cost.Calls = 0
	}
	isNew := p.gate.indexUse.Add(&cost, p.table.Settings.RecordIndexes, p.begin)
	if isNew {
		p.gate.indexUses() // which forgets the tables that have gone
	}
}

// buildsIndex reports whether one of the table's indexes is not ready in the shard.
func (p *Pass) buildsIndex() bool {
	return slices.ContainsFunc(p.table.Settings.RecordIndexes, func(declared setting.Index) bool {
		state := p.replica.Indexes().Find(declared.ID())
		return state == nil || !state.Ready
	})
}

// beginsQuery reports whether a request is the first of its query. A scanner tells no turn, and begins in the first
// shard without a position.
func beginsQuery(q *kv.Select) bool {
	if q.Turn != kv.TurnUnknown || !q.Settled || q.Chosen != 0 {
		return StageOfSelect(q) == Fresh
	}
	return (len(q.HashKey) > 0 || q.Slots.From == 0) && len(q.Positions.From)+len(q.Positions.To) == 0
}

func (p *Pass) costOfRead(request string, rows *kv.Rows, isCall bool) ops.QueryCost {
	read := &p.lastRead
	cost := ops.QueryCost{
		QueryKind: ops.QueryKind{
			TableID: p.table.ID, User: p.gate.guard.Name(p.Who), Request: request, Filter: read.filter, Index: read.index,
		},
		Examined: read.examined, Returned: read.returned, Cost: load.QueryCost(read.work.Cost(), rows.Bytes),
	}
	if isCall {
		cost.Calls = 1
	}
	return cost
}

// observeSlot tells the balancer where in the shard a request has worked.
func (p *Pass) observeSlot(bytes int) {
	if p.lastRead.fansOut {
		p.replica.Load.CountFanOut(p.Op, bytes)
	} else {
		p.replica.Load.Locate(p.slot, p.Op, bytes, p.lastRead.work.Cost())
	}
}

func (g *Gate) indexUses() []ops.IndexUse {
	declared := map[int32][]setting.Index{}
	g.host.EachOf(setting.ModelRecords, func(tableID, _ int32, r *host.Replica) {
		if t := r.Table(); t != nil {
			declared[tableID] = t.Settings.RecordIndexes
		}
	})
	return g.indexUse.Report(declared, time.Now())
}

// HotQueries returns the remote command that lists the costs of the kinds of query as JSON.
func (g *Gate) HotQueries() remotecmd.Command {
	return jsonCommand("replica.hot-queries", "total cost of each kind of query since the server started", func() any {
		return g.queries.Report(time.Now())
	})
}

// IndexUse returns the remote command that lists the use of indexes as JSON.
func (g *Gate) IndexUse() remotecmd.Command {
	return jsonCommand("replica.index-use", "number of reads of each secondary index in tables of model records",
		func() any {
			return g.indexUses()
		})
}

func jsonCommand(name, help string, reply func() any) remotecmd.Command {
	return remotecmd.Command{Name: name, Help: help, Run: func([]string) (string, error) {
		text, err := json.Marshal(reply())
		return string(text), err
	}}
}
