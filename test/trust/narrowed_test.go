package trust

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/thrift/store"
)

func TestAScanEndsOnlyIfItsUserLosesAPart(t *testing.T) {
	w := newWorld(t, 1)
	var entries []client.Entry
	for i := range 6000 {
		region := []string{"eu:", "us:"}[i%2]
		entries = append(entries, client.Entry{HashKey: fmt.Append(nil, region, i), Value: make([]byte, 500)})
	}
	_, err := w.root.Table("temp").BatchSet(t.Context(), entries)
	require.NoError(t, err)

	for user, tc := range map[string]struct {
		first, then string // the part beside eu:*
		lost        bool
	}{
		"whole":    {"", "asia:*", true},
		"narrower": {"us:*", "us:1*", true},
		"wider":    {"us:*", "u*", false},
	} {
		first := grant(user, "reader", "temp", tc.first)
		w.apply(t, first, grant(user, "reader", "temp", "eu:*"))
		pinned := w.as(t, user).Table("temp").Pinned()
		scans := w.scansOf(t, user, pinned)
		for name, next := range scans {
			require.NoError(t, next(), name)
		}
		first.Do = acl.DoRevoke
		w.apply(t, first, grant(user, "reader", "temp", "eu:*"), grant(user, "reader", "temp", tc.then))
		for name, next := range scans {
			if tc.lost {
				require.ErrorContains(t, endOf(next), acl.ErrNarrowed.Error(), "%s, %s", user, name)
			} else {
				require.ErrorIs(t, endOf(next), io.EOF, "%s, %s", user, name)
			}
		}
		for name, next := range w.scansOf(t, user, pinned) {
			require.ErrorIs(t, endOf(next), io.EOF, "a new scan of %s, %s", user, name)
		}
	}
}

func endOf(next func() error) (err error) {
	for err == nil {
		err = next()
	}
	return err
}

// scansOf returns the ways to read the whole table. Each function takes one step, or returns io.EOF.
func (w *world) scansOf(t *testing.T, user string, pinned *client.Table) map[string]func() error {
	ctx, c := t.Context(), w.as(t, user)
	scanner := func(table *client.Table) *client.Scanner {
		all, err := table.UnorderedScanners(ctx, 1, client.ScanOptions{PageSize: 500})
		require.NoError(t, err)
		return all[0]
	}
	filtered, err := scanner(c.Table("temp")).Where("exists($value)")
	require.NoError(t, err)
	thrift := w.thrift(t, w.Replicas()[0], user)
	scanners, err := thrift.GetUnorderedScanners(ctx, "temp", 1)
	require.NoError(t, err)
	return map[string]func() error{
		"scanner":        stepsOf(t, scanner(c.Table("temp")).Rows(ctx)),
		"filtered":       stepsOf(t, filtered.Rows(ctx)),
		"query":          stepsOf(t, c.Table("temp").QueryAll(ctx, client.Query{Scan: true})),
		"pinned scanner": stepsOf(t, scanner(pinned).Rows(ctx)),
		"pinned query":   stepsOf(t, pinned.QueryAll(ctx, client.Query{Scan: true})),
		"pinned pages": pagesOf(func(cursor string) (string, error) {
			page, err := pinned.Query(ctx, client.Query{Scan: true, Limit: 500, Cursor: cursor})
			return page.Cursor, err
		}),
		"Thrift": pagesOf(func(cursor string) (string, error) {
			page, err := thrift.Scan(ctx, "temp", scanners[0], &store.Range{Limit: new(int32(1000)), Cursor: &cursor})
			if err != nil {
				return "", err
			}
			return page.GetCursor(), nil
		}),
		"HTTP": pagesOf(func(cursor string) (string, error) {
			path := "/api/v1/tables/temp/records?limit=1000"
			if cursor != "" {
				path += "&cursor=" + cursor
			}
			reply, err := c.HTTPGet(ctx, w.Addr(w.Replicas()[0]), path)
			require.NoError(t, err)
			var page struct{ Cursor, Error string }
			require.NoError(t, errors.Join(json.NewDecoder(reply.Body).Decode(&page), reply.Body.Close()))
			if reply.StatusCode != http.StatusOK {
				return "", errors.New(page.Error)
			}
			return page.Cursor, nil
		}),
	}
}

func stepsOf[T any](t *testing.T, records iter.Seq2[T, error]) func() error {
	next, stop := iter.Pull2(records)
	t.Cleanup(stop)
	return func() error {
		_, err, ok := next()
		if !ok {
			return io.EOF
		}
		return err
	}
}

func pagesOf(page func(cursor string) (string, error)) func() error {
	cursor := ""
	return func() (err error) {
		cursor, err = page(cursor)
		if err == nil && cursor == "" {
			return io.EOF
		}
		return err
	}
}
