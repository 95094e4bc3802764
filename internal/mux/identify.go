package mux

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux/wheel"
)

// An address may be reassigned to a server of another cluster, which may have tables with the same names and
// ids. If Options.Admit is set, a new connection therefore asks the server for its cluster id, and holds back
// all requests until the reply arrives. The connection already counts as established during that time, so a
// hung server is detected as quickly as on any other connection.

// ErrOtherCluster is the error with which a connection is closed if its server belongs to another cluster.
var ErrOtherCluster = errors.New("the server belongs to another cluster")

var errUnconfirmed = fmt.Errorf("%w, and the name service has not confirmed its cached address", ErrOtherCluster)

var identityRequest = frame.AppendRequest(nil, &frame.Header{Name: frame.RPCArionMetas}, arion.NewMetasRequest())

// identification is the state of a connection's check of the server's cluster id.
type identification uint8

const (
	identified  identification = iota // also if no check is needed, or the server does not support it
	askingFirst                       // Conn.writing is set, so that no request is sent
	unjoined                          // the server has not joined a cluster; ask again at each periodic check
	askingAgain
)

// askIdentity sends the identity request ahead of any buffered requests.
func (c *Conn) askIdentity(nc net.Conn) {
	request := bytes.Clone(identityRequest)
	c.mu.Lock()
	frame.SetSeq(request, c.pending.add(entry{sink: (*identifier)(c)}).seq)
	c.mu.Unlock()
	if _, err := nc.Write(request); err != nil {
		c.fail(fmt.Errorf("write: %w", err), 1)
	}
}

// askAgainLocked asks the server for its cluster id again, because the server had not joined a cluster when it
// was last asked. Other requests do not wait for the reply: such a server has no tables, and operators must be
// able to reach it.
func (c *Conn) askAgainLocked(now wheel.Time) {
	c.identity = askingAgain
	c.expectLocked(now)
	c.sendLocked(identityRequest, entry{sink: (*identifier)(c)})
	if c.wakeLocked() {
		c.wake <- struct{}{}
	}
}

// identifier adapts a Conn to the Sink interface, to receive the reply to the identity request.
type identifier Conn

func (i *identifier) OnLost(uint32, bool, error) {}

func (i *identifier) OnReply(_ uint32, r Reply) {
	c := (*Conn)(i)
	c.mu.Lock()
	holds := c.identity == askingFirst
	c.mu.Unlock()
	if holds && string(r.Error) == code.Busy.String() {
		time.Sleep(checkEvery) // safe to block: the reader has no other replies to deliver
		c.askIdentity(c.nc)
		return
	}
	answer, state := decodeIdentity(r)
	c.cluster.Store(answer.ClusterID)
	if err := c.checkCluster(answer); err != nil {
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

// checkCluster returns an error that matches ErrOtherCluster if requests must not be sent to the server.
func (c *Conn) checkCluster(server *arion.MetasResponse) error {
	p := c.node.pool
	err := p.opts.Admit(c.node.addr, server, c.Unconfirmed())
	if err != nil && c.Unconfirmed() {
		p.confirmLater(*c.dialled.Load())
		return errUnconfirmed
	}
	return err
}

// checkJoined returns ErrUnjoined if the server's last answer was that it has not joined a cluster.
func (c *Conn) checkJoined() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.identity == unjoined || c.identity == askingAgain {
		return ErrUnjoined
	}
	return nil
}

// Unconfirmed is Target.Unconfirmed for a connection on which the server has replied.
func (c *Conn) Unconfirmed() bool { return c.dialled.Load().Unconfirmed() }

// decodeIdentity decodes the reply to the identity request. The response is empty if the server did not
// report a cluster.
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

// KeepCluster closes every connection whose server has reported a cluster id other than the given one. The
// connections fail with ErrOtherCluster. Before KeepCluster is called, Options.Admit must already reject such
// servers.
func (p *Pool) KeepCluster(id int64) {
	for _, c := range p.connections() {
		named := c.cluster.Load()
		if named != 0 && named != id {
			c.fail(ErrOtherCluster, 0)
		}
	}
}
