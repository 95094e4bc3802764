package ops

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// RequestScan is the value of QueryKind.Request for scans, which never use an index.
const RequestScan = "scan"

// QueryKind is the key by which queries are grouped in the statistics.
type QueryKind struct {
	TableID int32  `json:"table_id"`
	User    string `json:"user"`
	// Request is query, count, aggregate or RequestScan.
	Request string `json:"request"`
	// OneHashKey is set if the query reads a single hash key, and therefore a single shard.
	OneHashKey bool `json:"one_hash_key"`
	// Filter is the query's filter, with each value replaced by a question mark.
	Filter string `json:"filter"`
	Index  string `json:"index"` // empty if none was used
}

// QueryCost holds the totals for the queries of one kind.
type QueryCost struct {
	QueryKind
	// Calls counts each query once, regardless of how many shards it reads. For a scan through Pegasus's
	// protocol, it counts each page.
	Calls int64 `json:"calls"`
	// Examined is the number of records and index entries that were read. Returned is the number that passed
	// the filter.
	Examined int64 `json:"examined"`
	Returned int64 `json:"returned"`
	// Cost is the CPU time estimated from the amount of work, so it does not depend on how busy a server is.
	Cost time.Duration `json:"cost_ns"`
	// Idle is the time since the last request.
	Idle time.Duration `json:"idle_ns"`
}

// Add multiplies the other value's counters by n, and adds the results to q.
func (q *QueryCost) Add(other *QueryCost, n int64) {
	q.Calls += n * other.Calls
	q.Examined += n * other.Examined
	q.Returned += n * other.Returned
	q.Cost += time.Duration(n) * other.Cost
}

// RankQueries sums the reports of several servers, subtracts the earlier reports, and sorts the result by
// descending cost.
func RankQueries(reports, earlier []QueryCost) []QueryCost {
	sums := map[QueryKind]QueryCost{}
	for _, q := range reports {
		if sum, known := sums[q.QueryKind]; known {
			q.Add(&sum, 1)
			q.Idle = min(q.Idle, sum.Idle)
		}
		sums[q.QueryKind] = q
	}
	for _, q := range earlier {
		sum := sums[q.QueryKind]
		sum.Add(&q, -1)
		sums[q.QueryKind] = sum
	}
	// Drop negative totals, which occur if a server restarted between the reports.
	maps.DeleteFunc(sums, func(_ QueryKind, q QueryCost) bool {
		return q.Cost <= 0 || min(q.Calls, q.Examined, q.Returned) < 0
	})
	return slices.SortedFunc(maps.Values(sums), func(a, b QueryCost) int {
		return cmp.Or(cmp.Compare(b.Cost, a.Cost), cmp.Compare(a.Filter, b.Filter), cmp.Compare(a.User, b.User))
	})
}

// IndexUse describes how often a record index was read during the time for which the servers have tracked it.
type IndexUse struct {
	TableID int32  `json:"table_id"`
	Index   string `json:"index"`
	// Reads is the number of server requests that used the index. OtherQueries is the number of the table's
	// queries that did not use it.
	Reads        int64         `json:"reads"`
	OtherQueries int64         `json:"other_queries"`
	Watched      time.Duration `json:"watched_ns"`
}

// SumIndexUses sums the reports of several servers for each index. Watched is the shortest tracking time
// among those servers.
func SumIndexUses(reports []IndexUse) []IndexUse {
	sums := []IndexUse{} // not nil, which in a Cluster means unknown
	order := func(a, b IndexUse) int {
		return cmp.Or(cmp.Compare(a.TableID, b.TableID), cmp.Compare(a.Index, b.Index))
	}
	for _, use := range slices.SortedFunc(slices.Values(reports), order) {
		if len(sums) == 0 || order(use, sums[len(sums)-1]) != 0 {
			sums = append(sums, use)
			continue
		}
		sum := &sums[len(sums)-1]
		sum.Reads += use.Reads
		sum.OtherQueries += use.OtherQueries
		sum.Watched = min(sum.Watched, use.Watched)
	}
	return sums
}

// The thresholds of the checks on queries.
const (
	// A kind of query is wasteful if it has run at least wastefulCalls times, most recently within
	// wastefulWithin, and examines at least wastefulPerCall rows per call and wastefulPerResult rows per
	// result.
	wastefulCalls     = 5
	wastefulWithin    = 10 * time.Minute
	wastefulPerCall   = 1000
	wastefulPerResult = 100
	maxWasteful       = 3 // maximum number of findings per table

	// An index counts as unused if it has not been read for unusedAfter, or by any of unusedAfterQueries
	// queries.
	unusedAfter        = 24 * time.Hour
	unusedAfterQueries = 100

	// A table has too many shards if their average size is at most smallShard, and it either has at least
	// manyQueriedShards and is being queried, or has more than manyShards, the maximum default for a new table.
	smallShard        = 8 << 20
	manyQueriedShards = 16
	manyShards        = 64
)

func (d *doctor) queries() {
	sizes := Sizes(d.now.Nodes)
	for i := range d.now.Tables {
		t := &d.now.Tables[i]
		d.wastefulQueries(t)
		d.unusedIndexes(t)
		d.smallShards(t, sizes[t.ID])
	}
}

func (q *QueryCost) isWasteful() bool {
	return q.Filter != "" && q.Calls >= wastefulCalls && q.Idle < wastefulWithin &&
		q.Examined >= max(wastefulPerCall*q.Calls, wastefulPerResult*q.Returned)
}

// indexIsGone reports whether the queries of kind q used an index that has since been removed from the table.
func (d *doctor) indexIsGone(q QueryKind) bool {
	return q.Index != "" && d.now.IndexUses != nil && !slices.ContainsFunc(d.now.IndexUses, func(use IndexUse) bool {
		return use.TableID == q.TableID && use.Index == q.Index
	})
}

func (d *doctor) wastefulQueries(t *Table) {
	named := 0
	for _, q := range d.now.Queries {
		if q.TableID != t.ID || !q.isWasteful() || named == maxWasteful || d.indexIsGone(q.QueryKind) {
			continue
		}
		named++
		by := "without an index"
		if q.Index != "" {
			by = "using the index " + q.Index
		}
		remedy := "create an index on the filter's fields"
		if q.Request == RequestScan {
			by, remedy = "in a scan", "scans never use an index, so replace the scan with a query on indexed fields"
		}
		d.find(codeQueryWasteful, Note, "table "+t.Name, "a query examines far more records than it returns",
			fmt.Sprintf("%s: %d calls by user %s examined %d rows %s, and returned %d; the last call was %s ago",
				q.Filter, q.Calls, q.User, q.Examined, by, q.Returned, q.Idle.Round(time.Second)),
			"hot_queries "+t.Name+"; "+remedy+", or give the user a quota: see docs/operating/tuning.md")
	}
}

func (d *doctor) unusedIndexes(t *Table) {
	for _, use := range d.now.IndexUses {
		if use.TableID != t.ID || use.Reads > 0 || use.Watched < unusedAfter && use.OtherQueries < unusedAfterQueries {
			continue
		}
		evidence := fmt.Sprintf("none of the last %d queries has read it", use.OtherQueries)
		if use.Watched >= unusedAfter {
			evidence = fmt.Sprintf("no query has read it for %.0f hours", use.Watched.Hours())
		}
		d.find(codeIndexUnused, Note, "table "+t.Name, "the index "+use.Index+" is unused, and slows writes", evidence,
			fmt.Sprintf("index list %s; if no rare query needs it: index drop %[1]s %s", t.Name, use.Index))
	}
}

func (d *doctor) smallShards(t *Table, size TableSize) {
	shards, bytes := len(size), size.Largest()
	small := size.Total().Records > 0 && bytes <= int64(shards)*smallShard
	if t.Model != "records" || shards < manyQueriedShards || !small {
		return
	}
	queried := slices.ContainsFunc(d.now.Queries, func(q QueryCost) bool {
		return q.TableID == t.ID && q.Request != RequestScan && !q.OneHashKey
	})
	if queried || shards > manyShards {
		d.find(codeTooManyShards, Note, "table "+t.Name,
			"it has many shards for its size, and every query reads all of them",
			fmt.Sprintf("%d shards hold %.1f MB", shards, float64(bytes)/(1<<20)),
			"unless it will grow, copy it to a table with fewer shards: see docs/operating/tuning.md")
	}
}
