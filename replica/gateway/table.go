package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
)

const (
	// tableAttempts bounds how often a request starts over because its table has been replaced.
	tableAttempts = 3
	// refreshTimeout bounds the wait for meta servers, without which the last known table has to do.
	refreshTimeout = 200 * time.Millisecond
)

// FindTable returns the request's table as this server knows it.
func (r *Request) FindTable(ctx context.Context) (*route.Description, error) {
	t, err := r.router.FindTable(ctx, r.Who, route.Named(r.Table))
	if err != nil {
		return nil, FromGate(err)
	}
	return t, nil
}

// CurrentTable is FindTable for a client that will stay with the result. It asks the meta servers first, since this
// server may have missed a swap.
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

// OnOneTable runs work of several calls, none of which may reach another table than the others. If work fails with
// TableReplaced, it must have changed nothing. It then starts over on the table that has the name now, unless TableID
// was given. resumed says that the client has sent a cursor.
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
		case attempt == tableAttempts && resumed: // the cursor belongs to the former table
			return err
		case attempt == tableAttempts:
			return Unavailable.Because("the table keeps being replaced; try again")
		}
		if t, err = r.router.RefindTable(ctx, r.Who, route.Named(r.Table)); err != nil {
			return FromGate(err)
		}
	}
}
