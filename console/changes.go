package console

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/shell/transfer"
)

const (
	// changesWait is how long one call collects changes.
	changesWait = time.Second
	// A call ends with the first page of the feed that takes it beyond one of these: a browser shows no more.
	maxChanges     = 200
	maxChangeBytes = 1 << 20
)

type changesView struct {
	Changes []changeView         `json:"changes"`
	Cursor  client.ChangesCursor `json:"cursor"`
	More    bool                 `json:"more"` // a limit has ended the call
}

type changeView struct {
	Change json.RawMessage            `json:"change"`         // as the shell's command changes writes it
	Key    json.RawMessage            `json:"key,omitempty"`  // of a record of bins, decoded
	Bins   map[string]json.RawMessage `json:"bins,omitempty"` // the same
}

// changes answers ?table=NAME&cursor=C with what changed after the cursor, or from now on. The server keeps nothing between calls.
func (v *visitor) changes(w http.ResponseWriter, r *http.Request) {
	table := r.URL.Query().Get("table")
	if table == "" {
		refuse(w, http.StatusBadRequest, errors.New("the parameter table is required"))
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), runTimeout)
	defer cancel()
	view, err := v.follow(ctx, table, client.ChangesCursor(r.URL.Query().Get("cursor")))
	switch {
	case err == nil:
		answer(w, http.StatusOK, view)
	case errors.Is(err, client.ErrDisabled):
		refuse(w, http.StatusConflict, errors.New("the table has no change feed: set changes.keep to enable it"))
	case errors.Is(err, client.ErrChangesLost):
		refuse(w, http.StatusGone, err)
	default:
		refuse(w, statusOf(err), err)
	}
}

// follow opens the change feed at cursor and collects changes for at most changesWait. The
// cancellation that ends the wait is not an error.
func (v *visitor) follow(ctx context.Context, table string, cursor client.ChangesCursor) (*changesView, error) {
	if err := v.maySeeRecords(ctx); err != nil {
		return nil, err
	}
	conn, err := v.connect(ctx)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	feed, err := conn.Table(table).Changes(ctx, client.ChangesOptions{Cursor: cursor})
	if err != nil {
		return nil, err
	}
	defer feed.Close()
	defer time.AfterFunc(changesWait, stop).Stop()
	view := &changesView{Changes: []changeView{}}
	if err := view.collect(feed); err != nil && ctx.Err() == nil {
		return nil, err
	}
	view.Cursor = feed.Cursor()
	return view, nil
}

// collect reads changes until a limit is reached or the feed fails. The feed marks the end of each
// page with a change of kind 0. Limits are checked only there, so that no answer ends within
// an atomic write.
func (view *changesView) collect(feed *client.Changes) error {
	for size := 0; !view.More; {
		c, err := feed.Next()
		if err != nil {
			return err
		}
		if c.Kind == 0 {
			view.More = len(view.Changes) >= maxChanges || size >= maxChangeBytes
			continue
		}
		shown, err := viewOfChange(&c)
		if err != nil {
			return err
		}
		view.Changes, size = append(view.Changes, shown), size+len(shown.Change)
	}
	return nil
}

func viewOfChange(c *client.Change) (changeView, error) {
	line, err := transfer.ChangeLine(c)
	view := changeView{Change: line, Bins: map[string]json.RawMessage{}}
	if len(c.UserKey) > 0 {
		view.Key = bins.AppendJSON(nil, c.UserKey[0], c.UserKey[1:])
	}
	for _, b := range c.Bins {
		view.Bins[b.Name] = bins.AppendJSON(nil, b.Type, b.Value)
	}
	return view, err
}
