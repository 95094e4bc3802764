package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
)

const (
	// tableAttempts is the maximum number of attempts for a request whose table is replaced while it runs.
	tableAttempts = 3
	// refreshTimeout limits the wait for the meta servers. After it, the cached description of the table is
	// used.
	refreshTimeout = 200 * time.Millisecond
)

// FindTable returns the request's table, from this server's cache if possible.
func (r *Request) FindTable(ctx context.Context) (*route.Description, error) {
	t, err := r.router.FindTable(ctx, r.Who, route.Named(r.Table))
	if err != nil {
		return nil, FromGate(err)
	}
	return t, nil
}

// CurrentTable is like FindTable, for a client that will keep using the result. It asks the meta servers
// first, because this server may have missed a table swap.
func (r *Request) CurrentTable(ctx context.Context) (*route.Description, error) {
	fresh, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	t, err := r.router.RefindTable(fresh, r.Who, route.Named(r.Table))
	if errors.Is(err, kv.ErrForbidden) {
		return nil, FromGate(err)
	}
	if err != nil {
		return r.FindTable(ctx)
	}
	return t, nil
}

// OnOneTable runs the work function, which may make several calls, and ensures that all those calls reach the
// same table. If the function fails with TableReplaced, it must not have changed anything. OnOneTable then runs
// it again on the table that now has the requested name, unless the request specified a TableID. The caller sets
// resumed if the client sent a cursor.
func (r *Request) OnOneTable(ctx context.Context, resumed bool, work func(*route.Description) error) error {
	given := r.TableID != 0
	t, err := r.FindTable(ctx)
	if err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		if !given {
			r.TableID = t.ID
		}
		err = work(t)
		switch {
		case given || !errors.Is(err, TableReplaced):
			return err
		case attempt == tableAttempts && resumed: // the cursor belongs to the previous table
			return err
		case attempt == tableAttempts:
			return Unavailable.Because("the table keeps being replaced; try again")
		}
		if t, err = r.router.RefindTable(ctx, r.Who, route.Named(r.Table)); err != nil {
			return FromGate(err)
		}
	}
}
