package client

import (
	"context"
	"crypto/rand"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client/internal/wire"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
)

// This file sends the requests of a query.Run to the servers.

// queryTable returns the query.Table through which one query sends its requests. t must be a handle returned
// by forQuery.
func (t *Table) queryTable() query.Table {
	return query.Table{
		Name: t.name, Layout: t.layout, Ask: t.askShard,
		Describe: t.describeForQuery, Refresh: t.refreshRouting, ServerOf: t.leaderOf,
		SealKey: t.sealKey,
	}
}

func (t *Table) askShard(ctx context.Context, s *kv.Select) (query.Answer, error) {
	return t.selectPage(&opQuery, s).wait(ctx)
}

func (t *Table) describeForQuery(ctx context.Context) (query.Description, error) {
	snap, err := t.routingForRead(ctx)
	if err != nil {
		return query.Description{}, err
	}
	if snap.Simulated {
		return query.Description{Number: snap.Number, Level: release.Latest}, nil
	}
	return query.Description{Number: snap.Number, Level: snap.Level}, nil
}

// refreshRouting fetches the table's routing from the meta servers again. If that fails, the cached routing
// remains in use.
func (t *Table) refreshRouting(ctx context.Context) {
	refreshed := make(routeWaiter, 1)
	if t.route.Refresh(t.route.Current(), refreshed) {
		select {
		case <-refreshed:
		case <-ctx.Done():
		}
	}
}

func (t *Table) sealKey(ctx context.Context, fresh bool) []byte {
	if fresh {
		t.refreshRouting(ctx)
	}
	snap := t.route.Current()
	if snap == nil { // the table no longer exists, so the token will never need to be decrypted
		return []byte(rand.Text())
	}
	return snap.SealKey
}

func (t *Table) leaderOf(slot uint16) string {
	snap := t.route.Current()
	if snap == nil {
		return ""
	}
	return addrOf(snap.Partitions[snap.Pick(key.HashIn(slot))].Leader)
}

func (t *Table) selectPage(spec *opSpec, s *kv.Select) prepared[query.Answer] {
	var buf [256]byte // keeps most requests off the heap
	request, err := kv.AppendQuery(buf[:0], s)
	if err != nil {
		return prepared[query.Answer]{err: err}
	}
	o := newOp(t, spec, key.HashIn(uint16(s.Slots.From)), decodeSelected)
	if len(s.HashKey) == 0 && s.Mode != kv.SelectProgress {
		o.decode = decodeSelectedAcross
	}
	o.c.level = query.LevelOf(s)
	o.c.frame = wire.AppendBlobRequest(o.into(), frame.RPCArionSelect, request)
	return prepared[query.Answer]{op: o}
}

// decodeSelectedAcross is like decodeSelected for a select across hash keys. It also checks that the user has
// not lost read access since the first page.
func decodeSelectedAcross(c *pendingCall, body []byte) (query.Answer, error) {
	a, err := decodeSelected(c, body)
	if err != nil {
		return a, err
	}
	return a, c.checkExtent(acl.Extent(wire.BehindBlob(body).Extent))
}

func decodeSelected(c *pendingCall, body []byte) (a query.Answer, _ error) {
	var reply base.Blob
	switch err := wire.Decode(c.keep(body), &reply); {
	case err != nil:
		return a, c.badDecode(err)
	case len(reply.Data) == 0:
		return a, c.badDecode(errNoField)
	case reply.Data[0] != 0:
		return a, c.badStatus(int32(reply.Data[0]))
	}
	selected, rows, err := kv.CutSelected(reply.Data[1:])
	a.Selected, a.Table = selected, c.snap.Number
	if err == nil {
		a.Rows, err = kv.DecodeRows(make([]kv.Row, 0, min(a.Count, len(rows)/8)), rows)
	}
	return a, c.check(0, err)
}
