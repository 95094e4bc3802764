package mux

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux/wheel"
)

// An address can pass to a server of another cluster, which may have tables of the same names and ids. With
// Options.Admit, a new connection therefore asks the server for its cluster, and holds all requests back until it
// has the answer. The connection is already up during that time, so a server that hangs is noticed as early as on
// any other connection.

// ErrOtherCluster is why a connection to a server of another cluster has ended.
var ErrOtherCluster = errors.New("the server belongs to another cluster")

var identityRequest = frame.AppendRequest(nil, &frame.Header{Name: frame.RPCArionMetas}, arion.NewMetasRequest())

// identification is what a connection knows of its server's cluster.
type identification uint8

const (
	identified  identification = iota // or nobody asks, or the server cannot tell
	askingFirst                       // Conn.writing is set, so that no request leaves
	unjoined                          // the server does not know its cluster yet, and is asked again at each check
	askingAgain
)

// askIdentity sends the question ahead of the requests that wait in the buffer.
func (c *Conn) askIdentity(nc net.Conn) {
	request := bytes.Clone(identityRequest)
	c.mu.Lock()
	frame.SetSeq(request, c.pending.add(entry{sink: (*identifier)(c)}).seq)
	c.mu.Unlock()
	if _, err := nc.Write(request); err != nil {
		c.fail(fmt.Errorf("write: %w", err), 1)
	}
}

// askAgainLocked repeats the question for a server that had joined no cluster. Such a server has no tables, and
// operators must be able to reach it, so requests are not held back.
func (c *Conn) askAgainLocked(now wheel.Time) {
	c.identity = askingAgain
	c.expectLocked(now)
	c.sendLocked(identityRequest, entry{sink: (*identifier)(c)})
	if c.wakeLocked() {
		c.wake <- struct{}{}
	}
}

// identifier is the Conn as the sink of that question.
type identifier Conn

func (i *identifier) OnLost(uint32, bool, error) {}

func (i *identifier) OnReply(_ uint32, r Reply) {
	c := (*Conn)(i)
	c.mu.Lock()
	holds := c.identity == askingFirst
	c.mu.Unlock()
	if holds && string(r.Error) == code.Busy.String() {
		time.Sleep(checkEvery) // the reader has no other replies to hand over
		c.askIdentity(c.nc)
		return
	}
	answer, state := decodeIdentity(r)
	c.cluster.Store(answer.ClusterID)
	if err := c.node.pool.opts.checkCluster(c.node.addr, answer); err != nil {
		c.fail(err, 1)
		return
	}
	c.mu.Lock()
	if holds {
		c.writing = false
	}
	c.identity = state
	c.wakeAndUnlock(!c.writing && c.readyLocked() && c.wakeLocked())
}

// checkCluster returns an error that matches ErrOtherCluster if the server at addr must get no requests.
func (o *Options) checkCluster(addr string, server *arion.MetasResponse) error {
	if o.Cluster != 0 && server.ClusterID != o.Cluster {
		return &PinError{Pinned: o.Cluster, Found: server.ClusterID}
	}
	if !o.Admit(addr, server) {
		return ErrOtherCluster
	}
	return nil
}

// PinError is the ErrOtherCluster of a server that does not report Options.Cluster.
type PinError struct {
	Pinned int64
	Found  int64 // 0 if the server reports no cluster
}

func (e *PinError) Unwrap() error { return ErrOtherCluster }

func (e *PinError) Error() string {
	if e.Found == 0 {
		return fmt.Sprintf("the client is pinned to cluster %d, but the server reports no cluster id: "+
			"it has not joined a cluster, denies access, or is not an Arion server", e.Pinned)
	}
	return fmt.Sprintf("%v: its id is %d, but the client is pinned to %d", ErrOtherCluster, e.Found, e.Pinned)
}

// decodeIdentity returns an empty answer if the server has not named its cluster.
func decodeIdentity(r Reply) (*arion.MetasResponse, identification) {
	answer := arion.NewMetasResponse()
	if !r.OK() {
		refusal, _ := code.Parse(string(r.Error))
		if refusal.Class() == code.ClassRetryHere {
			return answer, unjoined
		}
		return answer, identified
	}
	if frame.Decode(r.Keep(), answer) != nil {
		return arion.NewMetasResponse(), identified
	}
	if answer.ClusterID == 0 {
		return answer, unjoined
	}
	return answer, identified
}

// KeepCluster ends the connections to servers that have named another cluster, with ErrOtherCluster. Options.Admit
// must refuse such servers by then.
func (p *Pool) KeepCluster(id int64) {
	for _, c := range p.connections() {
		named := c.cluster.Load()
		if named != 0 && named != id {
			c.fail(ErrOtherCluster, 0)
		}
	}
}

// Recheck lets Options.Admit judge the server to which addr leads now. It takes a connection of its own, since the open
// ones stay with their server when a name gets another IP address. The error is nil if the server is admitted.
func (p *Pool) Recheck(ctx context.Context, addr string) error {
	known, own := p.Node(addr), newNode(p, addr)
	known.mu.Lock()
	own.name, own.reachable = known.name, known.reachable // so that both dial alike
	own.foreign = known.foreign
	known.mu.Unlock()
	c, err := own.Conn(0)
	if err != nil {
		return err
	}
	defer c.fail(errIdle, 0)
	_, err = c.Call(ctx, p.ping) // the question precedes it
	return err
}
