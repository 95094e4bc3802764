package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

var queryParams = []string{"where", "args", "index", "scan", "hash_key", "sort_key_from", "sort_key_below", "sort_key_prefix", "max_age_ms"}

// query answers with a page of the records that pass a filter.
func (r *request) query(ctx context.Context) error {
	limit, limitErr := r.params.integer("limit", defaultLimit, 1, maxLimit)
	reverse, reverseErr := r.params.flag("reverse")
	keysOnly, keysOnlyErr := r.params.flag("keys_only")
	base64, base64Err := r.params.flag("base64")
	if err := errors.Join(limitErr, reverseErr, keysOnlyErr, base64Err); err != nil {
		return errInvalid.because("%v", err)
	}
	q := query.Query{Limit: int(limit), Reverse: reverse, NoValue: keysOnly, Cursor: r.params["cursor"], Patience: pageTime}
	if r.params.has("fields") {
		q.Fields = strings.Split(r.params["fields"], ",")
	}
	run, err := r.prepareQuery(ctx, q)
	if err != nil {
		return fromQuery(err)
	}
	now := uint32(r.now().Unix() - key.EpochUnix)
	records, cursor, err := run.Page(ctx)
	p := page{Records: make([]recordJSON, len(records)), Cursor: cursor}
	for i := 0; i < len(records) && err == nil; i++ {
		found := &records[i]
		p.Records[i], err = recordOf(&route.Row{Key: key.AppendStored(nil, found.HashKey, found.SortKey), Record: found.Record}, now, keysOnly, base64)
	}
	if err == nil {
		writeJSON(r.w, http.StatusOK, p)
	}
	return fromQuery(err)
}

// queryCount answers with the whole number of records that pass a filter, or with an error.
func (r *request) queryCount(ctx context.Context) error {
	run, err := r.prepareQuery(ctx, query.Query{})
	if err != nil {
		return fromQuery(err)
	}
	n, err := run.Count(ctx)
	if err == nil {
		writeJSON(r.w, http.StatusOK, countJSON{int(n)})
	} else if ctx.Err() != nil {
		return errTooLarge.because("the records could not be counted within %v; narrow the filter, or count in the shell", requestTimeout)
	}
	return fromQuery(err)
}

// prepareQuery completes q by the queryParams.
func (r *request) prepareQuery(ctx context.Context, q query.Query) (_ *query.Run, err error) {
	p := r.params
	if q.Scan, err = p.flag("scan"); err != nil {
		return nil, err
	}
	if q.Where, q.Args, err = p.expression("where", "args").split(); err != nil {
		return nil, err
	}
	if p.has("hash_key") {
		q.HashKey = []byte(p["hash_key"])
	}
	q.Index, q.SortKeyPrefix, q.SortKeyFrom, q.SortKeyBelow = p["index"], []byte(p["sort_key_prefix"]), []byte(p["sort_key_from"]), []byte(p["sort_key_below"])
	t, err := r.router.FindTable(ctx, r.who, route.Named(r.table))
	if err != nil {
		return nil, fromGate(err)
	}
	r.tableID = t.ID
	ask := func(ctx context.Context, s *kv.Select) (query.Answer, error) { return r.askShard(ctx, t.ID, s) }
	return query.New(query.Table{Name: r.table, Layout: r.layouts.of(t.ID), Ask: ask}, q)
}

// askShard fails if the name has passed to another table, so that no answer mixes the records of two.
func (r *request) askShard(ctx context.Context, table int32, q *kv.Select) (a query.Answer, err error) {
	c := route.Call{Op: load.Scan, Stage: gate.Resumed, Query: q}
	c.OnlyTable(table)
	if err := r.call(ctx, &c); err != nil {
		return a, err
	}
	size := 0
	for i := range c.Rows {
		size += len(c.Rows[i].Key) + len(c.Rows[i].Value)
	}
	if !r.afford(2 * size) { // once more as JSON
		return a, errUnavailable.because("the server's memory for answers is in use; try again")
	}
	a.Rows = c.Rows
	a.Selected, _, err = kv.CutSelected(c.Next)
	return a, err
}

var failureOfRefusal = map[error]failure{
	query.ErrInvalid: errInvalid, query.ErrNoIndex: errNoIndex, query.ErrIndexNotReady: errIndexNotReady, query.ErrHidden: errTooLarge,
}

func fromQuery(err error) error {
	if refusal, ok := errors.AsType[*query.Refusal](err); ok {
		return failureOfRefusal[refusal.Reason].because("%v", refusal)
	}
	return err
}

// layouts remembers the shards of the tables that are queried. It forgets all at maxLayouts, since tables come and go.
type layouts struct {
	mu      sync.Mutex
	byTable map[int32]*query.Layout
}

const maxLayouts = 1024

func (l *layouts) of(table int32) *query.Layout {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byTable == nil || len(l.byTable) > maxLayouts {
		l.byTable = map[int32]*query.Layout{}
	}
	if l.byTable[table] == nil {
		l.byTable[table] = new(query.Layout)
	}
	return l.byTable[table]
}
