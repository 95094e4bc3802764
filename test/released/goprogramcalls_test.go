package released

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

// This file has the tables, faults and calls of the programs that goprogram_test.go runs.

var (
	goHashKey = []byte("h")
	goRecords = map[string]string{"count": "1", "doc1": `{"n":1}`, "doc2": `{"n":2}`, "text": "old"}
	countKey  = []byte("count")
	textKey   = []byte("text")
)

var goFaults = map[string]struct {
	times  int // 0 = always
	action fakekv.Action
}{
	"ok":          {},
	"busy":        {0, fakekv.Action{Error: "ERR_BUSY"}},
	"busyOnce":    {1, fakekv.Action{Error: "ERR_BUSY"}},
	"denied":      {0, fakekv.Action{Error: "ERR_ACL_DENY"}},
	"diskFull":    {0, fakekv.Action{Error: "ERR_DISK_INSUFFICIENT"}},
	"moved":       {1, fakekv.Action{Error: "ERR_INVALID_STATE"}},
	"unknown":     {0, fakekv.Action{Apply: true, Error: "ERR_TIMEOUT"}},
	"unknownOnce": {1, fakekv.Action{Apply: true, Error: "ERR_TIMEOUT"}},
	"silent":      {0, fakekv.Action{Silence: true}},
	"lost":        {0, fakekv.Action{Apply: true, Silence: true}},
	"cut":         {1, fakekv.Action{Apply: true, Disconnect: true}},
}

// tableFor returns the next table, which has the fault and the latency of a call.
func (p *goProgram) tableFor(call term) *client.Table {
	name := fmt.Sprint("t", p.calls)
	if p.calls == len(p.tables) {
		p.tables = append(p.tables, name)
		p.fake.CreateTable(name, 1)
		for _, sortKey := range slices.Sorted(maps.Keys(goRecords)) {
			p.fake.Put(name, goHashKey, []byte(sortKey), []byte(goRecords[sortKey]))
		}
	}
	fault, known := goFaults[call.args[0].name]
	require.True(p.t, known, call)
	fault.action.Delay = p.duration(call.args[1]) + time.Microsecond<<p.calls // no two sums of latencies are equal
	p.calls++
	requests := fakekv.Match{Table: name}
	if call.name == "SetEnvs" {
		requests = fakekv.Match{RPC: frame.RPCUpdateAppEnv}
	}
	p.faults = append(p.faults, p.fake.Script(requests, fault.times, fault.action))
	return p.client.Table(name)
}

// stored lists the records that are not as they were at first, and counts the requests to change settings.
func (p *goProgram) stored() string {
	text := fmt.Sprint("   settings=", p.fake.Count(frame.RPCUpdateAppEnv))
	for _, table := range p.tables {
		for _, sortKey := range slices.Sorted(maps.Keys(goRecords)) {
			if value, _ := p.fake.Value(table, goHashKey, []byte(sortKey)); string(value) != goRecords[sortKey] {
				text += fmt.Sprintf(" %s.%s=%s", table, sortKey, value)
			}
		}
	}
	return text
}

// goCall has the forms of a call, with printed results.
type goCall struct {
	blocking func(context.Context, *client.Table) ([]byte, error)
	async    func(context.Context, *client.Table) deferred
	awaited  func(context.Context, *client.Table) ([]byte, error) // waits for the call's own Deferred
}

type table = client.Table

var (
	allDocuments = client.Query{HashKey: goHashKey, Where: "n > 0"}
	increment    = client.Update{Set: "n += 1"}
	oneByOne     = client.BulkOptions{Batch: 1}
	// stoppedByProgress fails as if Progress had read a busy table.
	stoppedByProgress = client.BulkOptions{Batch: 1, Progress: func(client.BulkResult) error {
		return &client.Error{Op: "get", Kind: client.ErrBusy, Code: code.Busy, Class: code.Busy.Class()}
	}}
)

var goCalls = map[string]goCall{
	"Get":          callWith2((*table).Get, (*table).GetAsync, goHashKey, countKey),
	"GetMissing":   callWith2((*table).Get, (*table).GetAsync, goHashKey, []byte("missing")),
	"Exist":        callWith2((*table).Exist, (*table).ExistAsync, goHashKey, textKey),
	"TTL":          callWith2((*table).TTL, (*table).TTLAsync, goHashKey, textKey),
	"SortKeyCount": callWith1((*table).SortKeyCount, (*table).SortKeyCountAsync, goHashKey),
	"QueryCount":   callWith1((*table).QueryCount, (*table).QueryCountAsync, allDocuments),
	"MultiGet": callWith3((*table).MultiGet, (*table).MultiGetAsync,
		goHashKey, [][]byte{countKey, textKey}, client.MultiGetOptions{}),
	"BatchGet": callWith1((*table).BatchGet, (*table).BatchGetAsync,
		[]client.Key{{HashKey: goHashKey, SortKey: textKey}, {HashKey: goHashKey}}),
	"Scan": functionCall(scanByPages),

	"Set":      callWith3(setValue, (*table).SetAsync, goHashKey, textKey, []byte("new")),
	"Del":      callWith2(deleteValue, (*table).DelAsync, goHashKey, textKey),
	"Incr":     callWith3((*table).Incr, (*table).IncrAsync, goHashKey, countKey, 1),
	"IncrText": callWith3((*table).Incr, (*table).IncrAsync, goHashKey, textKey, 1),
	"Update":   callWith3((*table).Update, (*table).UpdateAsync, goHashKey, []byte("doc1"), increment),
	"CheckAndSet": callWith3((*table).CheckAndSet, (*table).CheckAndSetAsync,
		goHashKey, client.HasValue(countKey, []byte("1")), client.Put{SortKey: countKey, Value: []byte("100")}),
	"Txn": commitCall(func(t *table) committer[client.TxnResult] {
		return t.Txn(goHashKey).If(client.IsPresent(textKey)).Then(client.IncrMutation(countKey, 10))
	}),
	"Transaction": commitCall(func(t *table) committer[client.TransactionResult] {
		return t.Transaction().Then(goHashKey, client.IncrMutation(countKey, 20), client.DeleteMutation(textKey))
	}),

	"BatchSet": callWith1((*table).BatchSet, (*table).BatchSetAsync, []client.Entry{
		{HashKey: goHashKey, SortKey: countKey, Value: []byte("7")},
		{HashKey: goHashKey, SortKey: textKey, Value: []byte("8")},
	}),
	"DelRange":    callWith2((*table).DelRange, (*table).DelRangeAsync, goHashKey, client.Range{}),
	"DeleteWhere": callWith2((*table).DeleteWhere, (*table).DeleteWhereAsync, allDocuments, oneByOne),
	"UpdateWhere": callWith3((*table).UpdateWhere, (*table).UpdateWhereAsync, allDocuments, increment, oneByOne),
	"UpdateWhereStopped": callWith3((*table).UpdateWhere, (*table).UpdateWhereAsync,
		allDocuments, increment, stoppedByProgress),
	"Transact": functionCall(copyInTransaction),
	"SetEnvs": functionCall(func(ctx context.Context, t *table) ([]byte, error) {
		return nil, admin.New(t.Client()).SetEnvs(ctx, t.Name(), map[string]string{"default_ttl": "0"})
	}),
}

//nolint:revive // the parameters are those of a method expression
func setValue(t *table, ctx context.Context, hashKey, sortKey, value []byte) (struct{}, error) {
	return struct{}{}, t.Set(ctx, hashKey, sortKey, value)
}

//nolint:revive // the parameters are those of a method expression
func deleteValue(t *table, ctx context.Context, hashKey, sortKey []byte) (struct{}, error) {
	return struct{}{}, t.Del(ctx, hashKey, sortKey)
}

func scanByPages(ctx context.Context, t *table) (text []byte, _ error) {
	scanner := t.Scan(goHashKey, client.Range{}, client.ScanOptions{PageSize: 2})
	defer scanner.Close()
	for row, err := range scanner.Rows(ctx) {
		if err != nil {
			return text, err
		}
		text = fmt.Appendf(text, "%s=%s ", row.SortKey, row.Value)
	}
	return text, nil
}

func copyInTransaction(ctx context.Context, t *table) ([]byte, error) {
	return nil, t.Transact(ctx, func(tx *client.Tx) error {
		value, err := tx.Get(ctx, goHashKey, countKey)
		tx.Set(goHashKey, textKey, value)
		return err
	})
}

func formsOf[R any](
	blocking func(context.Context, *table) (R, error), async func(context.Context, *table) *client.Deferred[R],
) goCall {
	return goCall{
		blocking: func(ctx context.Context, t *table) ([]byte, error) { return printResult(blocking(ctx, t)) },
		async:    func(ctx context.Context, t *table) deferred { return printed(async(ctx, t)) },
		awaited:  func(ctx context.Context, t *table) ([]byte, error) { return printResult(async(ctx, t).Wait(ctx)) },
	}
}

func callWith1[A, R any](
	blocking func(*table, context.Context, A) (R, error),
	async func(*table, context.Context, A) *client.Deferred[R], a A,
) goCall {
	return formsOf(
		func(ctx context.Context, t *table) (R, error) { return blocking(t, ctx, a) },
		func(ctx context.Context, t *table) *client.Deferred[R] { return async(t, ctx, a) },
	)
}

func callWith2[A, B, R any](
	blocking func(*table, context.Context, A, B) (R, error),
	async func(*table, context.Context, A, B) *client.Deferred[R], a A, b B,
) goCall {
	return formsOf(
		func(ctx context.Context, t *table) (R, error) { return blocking(t, ctx, a, b) },
		func(ctx context.Context, t *table) *client.Deferred[R] { return async(t, ctx, a, b) },
	)
}

func callWith3[A, B, C, R any](
	blocking func(*table, context.Context, A, B, C) (R, error),
	async func(*table, context.Context, A, B, C) *client.Deferred[R], a A, b B, c C,
) goCall {
	return formsOf(
		func(ctx context.Context, t *table) (R, error) { return blocking(t, ctx, a, b, c) },
		func(ctx context.Context, t *table) *client.Deferred[R] { return async(t, ctx, a, b, c) },
	)
}

type committer[R any] interface {
	Commit(context.Context) (R, error)
	CommitAsync(context.Context) *client.Deferred[R]
}

func commitCall[R any](build func(*table) committer[R]) goCall {
	return formsOf(
		func(ctx context.Context, t *table) (R, error) { return build(t).Commit(ctx) },
		func(ctx context.Context, t *table) *client.Deferred[R] { return build(t).CommitAsync(ctx) },
	)
}

func functionCall(f func(context.Context, *table) ([]byte, error)) goCall {
	return formsOf(f, func(ctx context.Context, t *table) deferred {
		return client.Async(ctx, func(ctx context.Context) ([]byte, error) { return f(ctx, t) })
	})
}

// printed returns d with its value as text. A get stays as it is, so that steps are also added to bare calls.
func printed[T any](d *client.Deferred[T]) deferred {
	if same, ok := any(d).(deferred); ok {
		return same
	}
	return client.Then(d, func(value T) ([]byte, error) { return printResult(value, nil) })
}

// printResult returns a value as text, and passes its error on. It names the fields of structures, which may gain more.
func printResult(value any, err error) ([]byte, error) {
	var items []string
	switch v := value.(type) {
	case []byte:
		return v, err
	case [][]byte:
		return fmt.Appendf(nil, "%s", v), err
	case client.Versioned:
		return v.Value, err
	case client.CheckResult:
		return fmt.Append(nil, v.Passed), err
	case client.TxnResult:
		return fmt.Append(nil, v.Held), err
	case client.TransactionResult:
		return fmt.Append(nil, len(v.Records), v.Repeated), err
	case client.BulkResult:
		return fmt.Append(nil, []int64{v.Matched, v.Changed, v.Skipped, v.Failed, v.Unknown}), err
	case client.Records:
		for _, r := range v.Records {
			items = append(items, fmt.Sprintf("%s=%s", r.SortKey, r.Value))
		}
	case []error:
		for _, failure := range v {
			items = append(items, describeResult(nil, failure))
		}
	case []client.GetResult:
		for _, r := range v {
			items = append(items, describeResult(r.Value, r.Err))
		}
	case []client.Outcome[[]byte]:
		for _, o := range v {
			items = append(items, describeResult(o.Value, o.Err))
		}
	default:
		return fmt.Append(nil, v), err
	}
	return []byte("[" + strings.Join(items, "; ") + "]"), err
}
