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

// A readSummary describes a multi-record read for the logs and the balancer.
type readSummary struct {
	filter, index      string
	examined, returned int64
	work               kv.Work
	// fansOut is set if the read is part of a query that goes to every shard.
	fansOut bool
}

// rankedModes maps the select modes that read records for a user to their names in the query statistics.
var rankedModes = map[kv.SelectMode]string{
	kv.SelectRecords: "query", kv.SelectCount: "count", kv.SelectFold: "aggregate", kv.SelectFirsts: "query",
}

// rankedAs returns the ops.QueryKind.Request under which a select appears in the query statistics, or "" if
// it is not tracked.
func rankedAs(q *kv.Select) string {
	name := rankedModes[q.Mode]
	// Without hints, a scan is indistinguishable from the later pages of a query that has no suitable index.
	seemsScan := q.Turn == kv.TurnUnknown && q.Mode == kv.SelectRecords && q.Settled && q.Chosen == 0
	if name != "" && (q.Scan || seemsScan) {
		return ops.RequestScan
	}
	return name
}

// noteRead records statistics for a finished multi-record read. It runs before the read is charged and
// answered.
func (p *Pass) noteRead(rows *kv.Rows) {
	p.lastRead = readSummary{examined: int64(rows.Work.Rows), returned: int64(rows.Count), work: rows.Work}
	q, isSelect := p.query.(*kv.Select)
	switch {
	case isSelect && rows.Selected != nil:
		p.noteSelect(q, rows)
	case p.Op == load.GetScanner || p.Op == load.Scan:
		cost := p.costOfRead(ops.RequestScan, rows, true) // later pages are indistinguishable from new scans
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
	// the query could not have used the unfinished index, so it is no evidence that the index is unused
	if p.buildsIndex() {
		cost.Calls = 0
	}
	isNew := p.gate.indexUse.Add(&cost, p.table.Settings.RecordIndexes, p.begin)
	if isNew {
		p.gate.indexUses() // called for its side effect of removing dropped tables
	}
}

// buildsIndex reports whether any of the table's indexes is not yet ready in this shard.
func (p *Pass) buildsIndex() bool {
	return slices.ContainsFunc(p.table.Settings.RecordIndexes, func(declared setting.Index) bool {
		state := p.replica.Indexes().Find(declared.ID())
		return state == nil || !state.Ready
	})
}

// beginsQuery reports whether q is the first request of its query. A scanner does not set Turn; its first
// request goes to the first shard and has no position.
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

// observeSlot records which slot of the shard the request accessed, for use by the balancer.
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

// HotQueries returns the remote command that lists the cost of each kind of query as JSON.
func (g *Gate) HotQueries() remotecmd.Command {
	return jsonCommand("replica.hot-queries", "total cost of each kind of query since the server started", func() any {
		return g.queries.Report(time.Now())
	})
}

// IndexUse returns the remote command that lists index usage as JSON.
func (g *Gate) IndexUse() remotecmd.Command {
	return jsonCommand(
		"replica.index-use",
		"number of reads of each secondary index in tables with the \"records\" data model",
		func() any {
			return g.indexUses()
		},
	)
}

func jsonCommand(name, help string, reply func() any) remotecmd.Command {
	return remotecmd.Command{Name: name, Help: help, Run: func([]string) (string, error) {
		text, err := json.Marshal(reply())
		return string(text), err
	}}
}
