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
	"github.com/arionkv/arion/internal/hashexpiry"
	"github.com/arionkv/arion/internal/subbatch"
	"github.com/arionkv/arion/internal/toolapi"
)

const (
	// saveEvery is the interval at which the state is saved. It limits the work that is lost if a run is
	// killed.
	saveEvery = time.Second
	// writeBytes is the maximum size of one write. Records with the same hash key are sent together, and must
	// stay below the table's size limit.
	writeBytes = 4 << 20
)

// copyRecords runs the scans that have not finished yet. A cursor advances only after its page has been
// written, so an interrupted page is written again, which is harmless.
func (c *Copy) copyRecords(ctx context.Context, table string, p *Progress, keepsHashes bool) error {
	from, err := pin(ctx, c.From, table, p.Source)
	if err != nil {
		return fmt.Errorf("source cluster: %w", err)
	}
	to, err := pin(ctx, c.To, table, p.Target)
	if err != nil {
		return err
	}
	rules, err := toolapi.Of(from).ExpiryRules(ctx)
	if err != nil {
		return fmt.Errorf("source cluster: %w", err)
	}
	rules.HashKeys = rules.HashKeys && keepsHashes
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
				if err := copyPage(ctx, from, to, rules, rows); err != nil {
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

// keepsHashes reports whether the release levels of both clusters allow copying the expiries of Redis hashes.
func (c *Copy) keepsHashes(ctx context.Context, table string) (bool, error) {
	for _, cluster := range []*admin.Admin{c.From, c.To} {
		routing, err := toolapi.Of(cluster.Client()).QueryRouting(ctx, table)
		if err != nil || (routing.ReleaseLevel != nil && !hashexpiry.Calls.In(*routing.ReleaseLevel)) {
			return false, err
		}
	}
	return true, nil
}

// pin returns a handle that is pinned to the table with the given identity.
func pin(ctx context.Context, a *admin.Admin, name string, want identity) (*client.Table, error) {
	t := a.Client().Table(name).Pinned()
	if _, err := t.Exist(ctx, []byte(name), nil); err != nil { // any reply binds the handle to its table
		return nil, err
	}
	return t, checkIdentity(ctx, a, name, want)
}

// eachPage calls f for each remaining page of a scanner, and then closes the scanner.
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

// checkExpiry detects a source whose scans omit expiry times, as old Pegasus releases may. The copied records
// would then never expire, and the comparison would not reveal this, because it also uses scans.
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

// copyPage writes the rows of a scan of from, together with the expiries of their Redis hashes.
func copyPage(ctx context.Context, from, to *client.Table, rules toolapi.ExpiryRules, rows []client.Row) (err error) {
	var times []*hashexpiry.Times
	if rules.HashKeys {
		if times, err = hashexpiry.Read(ctx, toolapi.Of(from), rows); err != nil {
			return fmt.Errorf("source cluster: %w", err)
		}
	}
	hashes := hashexpiry.Writer[client.Row]{Table: toolapi.Of(to)}
	return hashes.Write(ctx, rows, times, func(rows []client.Row) error { return write(ctx, to, rows) })
}

func write(ctx context.Context, to *client.Table, rows []client.Row) error {
	for len(rows) > 0 {
		n, size := 1, rowBytes(rows[0])
		for ; n < len(rows) && size+rowBytes(rows[n]) <= writeBytes; n++ {
			size += rowBytes(rows[n])
		}
		_, err := subbatch.Write(rows[:n], client.ErrTooLarge, func(some []client.Row) error {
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
