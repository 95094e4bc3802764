package sim

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/chaos"
	"github.com/arionkv/arion/test/linear"
)

// A pinned client names the server for each call on a table of records. The Go client leaves a leader that
// does not answer and waits for the meta servers to name the next, so it seldom sees two leaders at once.
// A server may refuse. What it answers belongs to the history.
type pinned struct {
	*history
	info admin.Table
	pool *rpc.Pool
}

// pin returns a client whose pool has to be closed.
func (t *table) pin(info admin.Table) pinned {
	return pinned{t.history, info, rpc.NewPool(rpc.PoolOptions{Dial: t.site.clientHost.Dial})}
}

func (p pinned) call(ctx context.Context, addr string, h frame.Header, hashKey string, arg, answer frame.Message) error {
	ctx, cancel := context.WithTimeout(ctx, shortTimeout)
	defer cancel()
	h.AppID, h.PartitionHash = p.info.ID, key.Hash([]byte(hashKey), nil)
	h.PartitionIndex = key.PartitionIndex(h.PartitionHash, int32(p.info.Partitions))
	return p.pool.CallPartition(ctx, addr, h, arg, answer)
}

func recordOf(in linear.Input) *base.Blob {
	return &base.Blob{Data: key.Append(nil, []byte(in.Hash), []byte(cellName(in.Cell)))}
}

func (p pinned) get(ctx context.Context, addr, hashKey string, cell int) {
	in := linear.Input{Kind: linear.Get, Hash: hashKey, Cell: cell}
	var answer rrdb.ReadResponse
	call := p.begin(connections, in)
	err := p.call(ctx, addr, frame.Header{Name: frame.RPCGet}, hashKey, recordOf(in), &answer)
	if status := code.Status(answer.Error); err == nil && status == code.StatusOK {
		call.end(linear.Output{Value: string(answer.Value.Data)})
	} else if err == nil && status == code.StatusNotFound {
		call.end(linear.Output{})
	}
}

// put overwrites the first cell of a key, and asks not to be forwarded. It reports whether the
// write was acknowledged, or else whether its outcome is unknown.
func (p pinned) put(ctx context.Context, addr, hashKey string) (done, unknown bool) {
	in := linear.Input{Kind: linear.Put, Hash: hashKey, Value: p.newValue()}
	var answer rrdb.UpdateResponse
	call := p.begin(connections+1, in)
	err := p.call(ctx, addr, frame.Header{Name: frame.RPCPut, Reroutes: true}, hashKey,
		&rrdb.UpdateRequest{Key: recordOf(in), Value: &base.Blob{Data: []byte(in.Value)}}, &answer)
	refusal, answered := errors.AsType[*code.Error](err)
	if errors.Is(err, rpc.ErrUnreachable) || answered && refusal.Code.Class() != code.ClassUnknownOutcome {
		call.refuse()
		return false, false
	}
	done = err == nil && code.Status(answer.Error) == code.StatusOK
	call.end(linear.Output{Unknown: !done})
	return done, !done
}

// probe reads from one server whatever happens, as a client would that never hears of another leader.
func (t *table) probe(ctx context.Context, info admin.Table, addr string) {
	p := t.pin(info)
	defer p.pool.Close()
	for i := 0; sleep(ctx, 5*time.Millisecond); i++ {
		p.get(ctx, addr, busyKeys[i%len(busyKeys)], i%linear.Counter)
	}
}

const (
	// straddlePause is the time between two searches for a successor.
	straddlePause = 20 * time.Millisecond
	// straddleDoubts bounds the writes with unknown outcomes, each of which weakens the history.
	straddleDoubts = 3
)

// straddle puts a client on both sides of a leader's fault. It offers a write to all other servers until one
// takes it, and after each offer reads the key from that leader. So the first moment at which two servers
// answer for the shard is seen, whenever it comes. The client ends after that read, or when an election is overdue.
func (r *run) straddle(t *table, info admin.Table, l chaos.Leader) *crew {
	at := slices.IndexFunc(keys, func(k string) bool { return l.Slots.Has(key.SlotOf(key.Hash([]byte(k), nil))) })
	c, s, overdue := newCrew(r.ctx), t.site, time.Now().Add(resumeBound+r.extraElectionTime())
	if t.model != records || at < 0 {
		return c
	}
	c.Go(func() {
		p := t.pin(info)
		defer p.pool.Close()
		for done, doubts := false, 0; !done && doubts < straddleDoubts && time.Now().Before(overdue) && sleep(c.ctx, straddlePause); {
			for _, name := range s.Replicas() {
				if unknown := false; name != l.Server && !done {
					if done, unknown = p.put(c.ctx, s.Addr(name), keys[at]); unknown {
						doubts++
					}
				}
			}
			p.get(c.ctx, s.Addr(l.Server), keys[at], 0)
		}
	})
	return c
}

// straddleLeader is straddle for some shard of a table that a server leads, ahead of a fault of that server.
func (r *run) straddleLeader(t *table, server string) *crew {
	info, err := t.describe(r.ctx)
	leaders := chaos.View{System: t.site, Admin: t.site.admin}.Leaders(r.ctx)
	at := slices.IndexFunc(leaders, func(l chaos.Leader) bool { return l.Table == info.ID && l.Server == server })
	if err != nil || at < 0 {
		return newCrew(r.ctx)
	}
	defer r.sleep(lagStep) // for its reads to begin a lease
	return r.straddle(t, info, leaders[at])
}
