package clustercopy_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/admin/clustercopy"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// pair is a source and a target, with the state as a cursor file would keep it.
type pair struct {
	t        *testing.T
	from, to *admin.Admin
	saved    []byte
	read     atomic.Int64
}

func (p *pair) newCopy(only ...string) *clustercopy.Copy {
	c := &clustercopy.Copy{From: p.from, To: p.to, Only: only, Lanes: 2, Began: func(string) {}}
	c.To = p.to.Pinned() // as in the shell
	c.Save = func(s clustercopy.State) (err error) { p.saved, err = json.Marshal(s); return err }
	c.Read = func(_ context.Context, n int) error { p.read.Add(int64(n)); return nil }
	if p.saved != nil {
		require.NoError(p.t, json.Unmarshal(p.saved, &c.State))
	}
	return c
}

func (p *pair) run(c *clustercopy.Copy, want clustercopy.Action) (clustercopy.Result, error) {
	plan, _, err := c.Plan(p.t.Context())
	require.NoError(p.t, err)
	require.Len(p.t, plan, 1)
	require.Equal(p.t, want, plan[0].Action)
	return c.Run(p.t.Context(), plan[0])
}

func (p *pair) create(a *admin.Admin, name string, rows []client.Row) {
	_, err := a.CreateTable(p.t.Context(), name, admin.CreateOptions{Partitions: 8, Replicas: 1, Envs: map[string]string{setting.MaxValueSize: "16MB"}})
	require.NoError(p.t, err)
	require.NoError(p.t, a.WaitReady(p.t.Context(), name))
	p.write(a, name, rows...)
	_, err = a.DelEnvs(p.t.Context(), name, setting.MaxValueSize)
	require.NoError(p.t, err)
}

func (p *pair) write(a *admin.Admin, table string, rows ...client.Row) {
	if len(rows) > 0 {
		_, err := a.Client().Table(table).SetRows(p.t.Context(), rows)
		require.NoError(p.t, err)
	}
}

func (p *pair) lines(a *admin.Admin, table string) (lines []string) {
	scanners, err := a.Client().Table(table).UnorderedScanners(p.t.Context(), 1, client.ScanOptions{Expiry: true})
	require.NoError(p.t, err)
	for r, err := range scanners[0].Rows(p.t.Context()) {
		require.NoError(p.t, err)
		lines = append(lines, fmt.Sprintf("%q %q %d %.20q %d", r.HashKey, r.SortKey, len(r.Value), r.Value, r.Expires.Unix()))
	}
	return slices.Sorted(slices.Values(lines))
}

func someRows(n int) (rows []client.Row) {
	for i := range n {
		r := client.Row{HashKey: fmt.Append(nil, i/3), SortKey: []byte{byte(i % 3)}, Value: fmt.Append(nil, "\xff", i)}
		if i%2 == 0 {
			r.Expires = time.Now().Add(time.Duration(i+1) * time.Hour)
		}
		rows = append(rows, r)
	}
	return rows
}

func TestCopy(t *testing.T) {
	connect := func() *admin.Admin {
		return admin.New(cluster.Connect(t, cluster.Start(t, cluster.Options{Replicas: 1}).Metas(),
			client.WithTimeouts(client.Timeouts{Read: time.Minute, Write: time.Minute, Scan: time.Minute, Meta: time.Minute})))
	}
	from, to, ctx := connect(), connect(), t.Context()
	test := func(name string, f func(*testing.T, *pair)) {
		t.Run(name, func(t *testing.T) { f(t, &pair{t: t, from: from, to: to}) })
	}

	test("records and settings", func(t *testing.T, p *pair) {
		const large = 2 << 20
		p.create(from, "whole", append(someRows(300), client.Row{SortKey: []byte("no hash key")}, client.Row{HashKey: []byte("large"), Value: make([]byte, large)}))
		require.NoError(t, from.SetEnvs(ctx, "whole", map[string]string{"default_ttl": "5", "replica.deny_client_request": "reconfig*write"}))
		p.create(to, "whole", nil)
		result, err := p.run(p.newCopy("whole"), clustercopy.Replace)
		require.NoError(t, err)
		require.EqualValues(t, 302, result.Records)
		require.Len(t, result.Notes, 2)
		require.Equal(t, p.lines(from, "whole"), p.lines(to, "whole"))
		table, err := to.GetTable(ctx, "whole")
		require.NoError(t, err)
		require.Equal(t, 8, table.Partitions)
		require.Equal(t, map[string]string{"default_ttl": "5", setting.MaxValueSize: fmt.Sprint(large)}, table.Envs)

		_, err = p.run(p.newCopy("whole"), clustercopy.Compare)
		require.NoError(t, err)
		require.NoError(t, to.Client().Table("whole").Del(ctx, []byte("large"), nil))
		for range 2 {
			_, err = p.run(p.newCopy("whole"), clustercopy.Compare)
			require.ErrorIs(t, err, clustercopy.ErrDiffers)
		}
		require.Len(t, p.lines(to, "whole"), 301, "a finished table belongs to its clients")
	})

	test("resumed", func(t *testing.T, p *pair) {
		p.create(from, "resumed", someRows(900))
		c, interrupted := p.newCopy("resumed"), errors.New("interrupted")
		c.Read = func(_ context.Context, n int) error {
			if p.read.Add(int64(n)) > 400 {
				return interrupted
			}
			return nil
		}
		_, err := p.run(c, clustercopy.Create)
		require.ErrorIs(t, err, interrupted)
		_, err = p.run(p.newCopy("resumed"), clustercopy.Resume)
		require.NoError(t, err)
		require.Equal(t, p.lines(from, "resumed"), p.lines(to, "resumed"))
		require.EqualValues(t, 2*900, p.read.Load(), "each record is read once to copy and once to compare")
	})

	for i, change := range []client.Row{
		{HashKey: []byte("new")},
		{HashKey: []byte("0"), SortKey: []byte{1}, Value: []byte("another value")},
		{HashKey: []byte("0"), SortKey: []byte{1}, Value: []byte("\xff1"), Expires: time.Now().Add(time.Hour)},
	} {
		test("written meanwhile", func(t *testing.T, p *pair) {
			name := fmt.Sprint("busy", i)
			p.create(from, name, someRows(10))
			c, steps := p.newCopy(name), 0
			c.Began = func(string) {
				if steps++; steps == 2 {
					p.write(from, name, change)
				}
			}
			_, err := p.run(c, clustercopy.Create)
			require.ErrorIs(t, err, clustercopy.ErrDiffers)
			_, err = p.run(p.newCopy(name), clustercopy.Replace)
			require.NoError(t, err)
			require.Equal(t, p.lines(from, name), p.lines(to, name))
		})
	}

	test("without options", func(t *testing.T, p *pair) {
		p.create(from, "plain", someRows(10))
		result, err := p.run(&clustercopy.Copy{From: from, To: to, Only: []string{"plain"}}, clustercopy.Create)
		require.NoError(t, err)
		require.EqualValues(t, 10, result.Records)
		require.Equal(t, p.lines(from, "plain"), p.lines(to, "plain"))
	})

	test("refusals", func(t *testing.T, p *pair) {
		p.create(from, "taken", nil)
		p.create(to, "taken", someRows(1))
		_, err := from.CreateTable(ctx, "shop", admin.CreateOptions{Replicas: 1, Envs: map[string]string{setting.ModelName: "bins"}})
		require.NoError(t, err)
		itself := p.newCopy()
		itself.From = to
		for reason, c := range map[string]*clustercopy.Copy{
			"did not write": p.newCopy("taken"), "no table": p.newCopy("misspelt"), "model bins": p.newCopy(), "same cluster": itself,
			"requires a source": {To: to},
		} {
			_, _, err := c.Plan(ctx)
			require.ErrorAs(t, err, new(*admin.Failure))
			require.ErrorContains(t, err, reason)
		}
	})

	test("dropped", func(t *testing.T, p *pair) {
		for _, name := range []string{"shop", "taken"} {
			require.NoError(t, from.DropTable(ctx, name, admin.DropOptions{}))
		}
		c := p.newCopy()
		c.To = connect()
		plan, dropped, err := c.Plan(ctx)
		require.NoError(t, err)
		require.Len(t, plan, 6)
		require.Len(t, dropped, 2)
		require.Equal(t, "taken", dropped[0].Name)
	})

	test("too many replicas", func(t *testing.T, p *pair) {
		p.create(from, "wide", nil)
		for replicas, reason := range map[int]string{9: "at most 5", 2: "servers for only 1"} {
			c := p.newCopy("wide")
			c.Replicas = replicas
			_, _, err := c.Plan(ctx)
			require.ErrorContains(t, err, reason)
		}
	})

	test("replaced since the plan", func(t *testing.T, p *pair) {
		p.create(from, "swapped", someRows(1))
		c := p.newCopy("swapped")
		plan, _, err := c.Plan(ctx)
		require.NoError(t, err)
		require.NoError(t, from.RenameTable(ctx, "swapped", "former"))
		_, err = from.CreateTable(ctx, "swapped", admin.CreateOptions{Partitions: 2, Replicas: 1})
		require.NoError(t, err)
		_, err = c.Run(ctx, plan[0])
		require.ErrorIs(t, err, client.ErrTableReplaced)
		_, err = to.GetTable(ctx, "swapped")
		require.ErrorIs(t, err, client.ErrTableNotFound)
	})
}
