package clustercopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/halving"
)

const (
	// saveEvery bounds the work that a killed run loses.
	saveEvery = time.Second
	// writeBytes bounds one write. Records of one hash key are sent together, and must stay below the table's limit.
	writeBytes = 4 << 20
)

// copyRecords runs the scans that have not ended. A cursor advances only when its page is written,
// so an interrupted page is written again, which does no harm.
func (c *Copy) copyRecords(ctx context.Context, table string, p *Progress) error {
	from, err := pin(ctx, c.From, table, p.Source)
	if err != nil {
		return fmt.Errorf("source cluster: %w", err)
	}
	to, err := pin(ctx, c.To, table, p.Target)
	if err != nil {
		return err
	}
	lanes, ctx := errgroup.WithContext(ctx)
	lanes.SetLimit(cmp.Or(c.Lanes, 8))
	for i, cursor := range slices.Clone(p.Cursors) {
		if cursor == "" {
			continue
		}
		lanes.Go(func() error {
			s, err := from.ResumeScan(cursor)
			if err != nil {
				return err
			}
			err = eachPage(ctx, s, func(rows []client.Row) error {
				if err := checkExpiry(ctx, from, rows); err != nil {
					return err
				}
				if err := write(ctx, to, rows); err != nil {
					return err
				}
				if err := c.advance(p, i, s.Cursor(), rows); err != nil || c.Read == nil {
					return err
				}
				return c.Read(ctx, len(rows))
			})
			if err != nil {
				return err
			}
			return c.advance(p, i, "", nil)
		})
	}
	return lanes.Wait()
}

// pin returns a handle that stays with the table of an identity.
func pin(ctx context.Context, a *admin.Admin, name string, want identity) (*client.Table, error) {
	t := a.Client().Table(name).Pinned()
	if _, err := t.Exist(ctx, []byte(name), nil); err != nil { // any answer ties the handle to its table
		return nil, err
	}
	return t, checkIdentity(ctx, a, name, want)
}

// eachPage reads a scanner to its end and closes it.
func eachPage(ctx context.Context, s *client.Scanner, f func([]client.Row) error) error {
	defer s.Close()
	for {
		rows, err := s.NextPage(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = f(rows)
		}
		if err != nil {
			return err
		}
	}
}

// checkExpiry notices a source whose scans leave expiry times out, as old releases of Pegasus may.
// Its records would become permanent, and the comparison, which also scans, would not show it.
func checkExpiry(ctx context.Context, from *client.Table, rows []client.Row) error {
	if len(rows) == 0 || slices.ContainsFunc(rows, func(r client.Row) bool { return !r.Expires.IsZero() }) {
		return nil
	}
	ttl, err := from.TTL(ctx, rows[0].HashKey, rows[0].SortKey)
	switch {
	case errors.Is(err, client.ErrNotFound):
		return nil
	case err == nil && ttl != client.NoTTL:
		return fmt.Errorf("a record of table %q has a TTL that the scan did not report: either the table is still being "+
			"written to, or the source's scans do not return expiry times", from.Name())
	}
	return err
}

func write(ctx context.Context, to *client.Table, rows []client.Row) error {
	for len(rows) > 0 {
		n, size := 1, rowBytes(rows[0])
		for ; n < len(rows) && size+rowBytes(rows[n]) <= writeBytes; n++ {
			size += rowBytes(rows[n])
		}
		_, err := halving.Write(rows[:n], client.ErrTooLarge, func(some []client.Row) error {
			errs, err := to.SetRows(ctx, some)
			return cmp.Or(cmp.Or(errs...), err)
		})
		if err != nil {
			return err
		}
		rows = rows[n:]
	}
	return nil
}

func rowBytes(r client.Row) int { return len(r.HashKey) + len(r.SortKey) + len(r.Value) }

func (c *Copy) advance(p *Progress, scan int, to client.Cursor, written []client.Row) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	p.Cursors[scan] = to
	for _, r := range written {
		p.Largest = max(p.Largest, len(r.Value))
	}
	if time.Since(c.saved) < saveEvery {
		return nil
	}
	c.saved = time.Now()
	return c.save()
}
