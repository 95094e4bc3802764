package httpapi

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/gateway"
)

// selects returns an endpoint for requests that cover multiple records. The endpoint parses the parameters that
// select the records, and passes the result to the given handler.
func selects(serve func(*request, context.Context, *selection) error, params ...[]string) endpoint {
	return takes(func(r *request, ctx context.Context) error {
		s, err := r.selection()
		if err != nil {
			return err
		}
		return serve(r, ctx, s)
	}, params...)
}

// read prepares a query.Run for the selection and passes it to the callback. The read is cancelled if the client
// disconnects, even for a POST request.
func (r *request) read(ctx context.Context, s *selection, use func(*query.Run, *gateway.ShardReader) error) error {
	shared := r.shared()
	shared.Client = r.http.Context()
	return fromGateway(shared.Read(ctx, &s.Selection, use))
}

// workJSON reports which index a query used and how many records it examined.
type workJSON struct {
	Index    string `json:"index,omitempty"`
	Examined *int64 `json:"examined,omitempty"`
}

// workOf returns the execution statistics of a query. It returns none for a listing, because scripts may
// compare entire listing responses.
func workOf(s *selection, run *query.Run) workJSON {
	if s.NoIndex {
		return workJSON{}
	}
	return workJSON{Index: run.Index, Examined: &run.Examined}
}

// list responds with a page of records in storage order.
func (r *request) list(ctx context.Context, s *selection) error {
	if err := s.AsListing(); err != nil {
		return fromGateway(err)
	}
	return r.query(ctx, s)
}

// query responds with a page of the selected records.
func (r *request) query(ctx context.Context, s *selection) error {
	if err := s.AsPage(); err != nil {
		return fromGateway(err)
	}
	return r.read(ctx, s, func(run *query.Run, shards *gateway.ShardReader) error {
		records, cursor, err := run.Page(ctx)
		if err != nil {
			return err
		}
		for i := range records {
			records[i].Value = run.Selected(&records[i])
		}
		r.writePage(records, s.NoValue, pageEnd{Cursor: cursor, workJSON: workOf(s, run)})
		return nil
	})
}

type countJSON struct {
	Count int `json:"count"`
	workJSON
}

// count responds with the number of records that the equivalent listing would return.
func (r *request) count(ctx context.Context, s *selection) error {
	s.NoIndex = true
	return r.queryCount(ctx, s)
}

// queryCount responds with the total number of selected records. It returns an error instead of a partial
// count.
func (r *request) queryCount(ctx context.Context, s *selection) error {
	return r.read(ctx, s, func(run *query.Run, _ *gateway.ShardReader) error {
		n, err := run.Count(ctx)
		if err == nil {
			writeJSON(r.w, http.StatusOK, countJSON{int(n), workOf(s, run)})
		}
		return err
	})
}

type aggregatesJSON struct {
	Groups []aggregateJSON `json:"groups"`
	workJSON
}

// aggregateJSON is the JSON form of a query.Group.
type aggregateJSON struct {
	Keys    []json.RawMessage `json:"keys"`
	Values  []json.RawMessage `json:"values"`
	Skipped []int64           `json:"skipped"`
}

// aggregate responds with the aggregates for all groups of the selected records. It returns an error instead
// of a partial result.
func (r *request) aggregate(ctx context.Context, s *selection) error {
	return r.read(ctx, s, func(run *query.Run, _ *gateway.ShardReader) error {
		groups, err := run.Groups(ctx)
		if err != nil {
			return err
		}
		answer := aggregatesJSON{Groups: make([]aggregateJSON, len(groups)), workJSON: workOf(s, run)}
		for i, g := range groups {
			answer.Groups[i] = aggregateJSON{neverNull(g.Keys), neverNull(g.Values), neverNull(g.Skipped)}
		}
		writeJSON(r.w, http.StatusOK, answer)
		return nil
	})
}

func neverNull[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

type explanationJSON struct {
	Index  string `json:"index,omitempty"`
	Reason string `json:"reason"`
	Order  string `json:"order"`
	Shards int    `json:"shards"`
}

// explain responds with the execution plan of a query.
func (r *request) explain(ctx context.Context, s *selection) error {
	return r.read(ctx, s, func(run *query.Run, _ *gateway.ShardReader) error {
		e, err := run.Explain(ctx)
		if err == nil {
			writeJSON(r.w, http.StatusOK, explanationJSON(e))
		}
		return err
	})
}
