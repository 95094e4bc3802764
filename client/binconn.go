package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"time"

	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/retry"
)

// This file is the transport of Bins: one blocking connection that speaks Aerospike's protocol,
// with one request outstanding at a time. It needs no routing, because Arion's servers forward such
// requests to the leader. The Client's in-flight limits and call hooks do not apply, and only
// connecting is retried.

// Bins connects to a table of model bins. Close it.
func (t *Table) Bins(ctx context.Context) (*Bins, error) {
	b := &Bins{table: t.name, timeouts: t.c.cfg.timeouts, origin: t}
	b.connect = func(ctx context.Context) error {
		if err := b.awaitLeader(ctx, t.c); err != nil {
			return err
		}
		if err := b.loginAs(ctx, t.c); err != nil {
			return err
		}
		return b.pinConnection(ctx, t.pin)
	}
	return b, b.connected(ctx)
}

func (b *Bins) loginAs(ctx context.Context, c *Client) error {
	if c.cfg.prove == nil {
		return nil
	}
	header, err := c.cfg.prove(ctx)
	if err != nil {
		return b.failure("login", ErrDenied, err, false)
	}
	return b.login(ctx, aerospike.AppendField(nil, aerospike.AdminClear, []byte(header)))
}

// pinConnection has the server refuse requests that would reach another table than the pinned one.
func (b *Bins) pinConnection(ctx context.Context, p *pin) error {
	if p == nil || p.number.Load() == 0 {
		return nil
	}
	command := fmt.Sprintf("%s:namespace=%s;number=%d", aerospike.InfoPinTable, b.table, p.number.Load())
	answer, err := b.info(ctx, "connect", command, false)
	if err != nil || answer == "ok" {
		return err
	}
	var result uint8
	if _, err := fmt.Sscanf(answer, "ERROR:%d:", &result); err != nil {
		return b.failure("connect", ErrProtocol, errors.New(answer), false)
	}
	return b.refusal("connect", result, false)
}

// AerospikeNode is a server of Aerospike itself, and how to get in.
type AerospikeNode struct {
	Address, Namespace string
	User, Password     string // empty: no login
	Dial               func(ctx context.Context, address string) (net.Conn, error)
}

// Bins connects to the node, for tools that move data. Its scans find only the partitions that it has.
func (n AerospikeNode) Bins(ctx context.Context) (*Bins, error) {
	b := &Bins{table: n.Namespace, timeouts: defaults().timeouts}
	b.connect = func(ctx context.Context) error {
		if err := b.dial(ctx, n.Address, n.Dial); err != nil || n.User == "" {
			return err
		}
		credential, err := secrets.Credential(n.Password)
		if err != nil {
			return b.failure("login", ErrDenied, err, false)
		}
		user := aerospike.AppendField(nil, aerospike.AdminUser, []byte(n.User))
		return b.login(ctx, aerospike.AppendField(user, aerospike.AdminCredential, []byte(credential)))
	}
	return b, b.connected(ctx)
}

// awaitLeader repeats dialLeader until the deadline, because the servers of all known leaders may just have failed.
func (b *Bins) awaitLeader(ctx context.Context, c *Client) error {
	waiting, cancel := c.metaContext(ctx)
	defer cancel()
	backoff := retry.Backoff{Min: c.cfg.retry.Route.Min, Max: c.cfg.retry.Route.Max}
	err := b.dialLeader(ctx, c)
	for errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrOtherCluster) && backoff.Wait(waiting) {
		next := b.dialLeader(waiting, c)
		if next != nil && waiting.Err() != nil { // the earlier error names the cause
			break
		}
		err = next
	}
	return err
}

// dialLeader tries the leaders of the table's shards in random order until one accepts the
// connection. The random order spreads the handles of a program over the servers.
func (b *Bins) dialLeader(ctx context.Context, c *Client) error {
	var routing *admin.QueryCfgResponse
	err := c.adminCall(ctx, frame.RPCQueryConfig, nil, func(ctx context.Context) (err error) {
		routing, err = c.metas.QueryShards(ctx, b.table)
		return err
	})
	if err != nil {
		return c.Table(b.table).routingError("connect", err)
	}
	if routing.TableNumber != nil && !b.origin.pin.settle(*routing.TableNumber) {
		return b.failure("connect", ErrTableNotFound, ErrTableReplaced, false)
	}
	if routing.Model != nil {
		if err := wrongModel(*routing.Model, "bins"); err != nil {
			return invalid("connect", b.table, "%w", err)
		}
	}
	err = &Error{Op: "connect", Table: b.table, Partition: -1, Class: code.ClassRetryElsewhere, Kind: ErrUnavailable, Cause: errNoLeader}
	tried := map[string]bool{}
	for _, i := range rand.Perm(len(routing.Partitions)) {
		p := routing.Partitions[i]
		addr := route.AddressOf(p.Primary, p.HpPrimary)
		if addr == "" || tried[addr] {
			continue
		}
		tried[addr] = true
		if err = b.dial(ctx, addr, c.dialIdentified); err == nil {
			break
		}
	}
	return err
}

func (b *Bins) dial(ctx context.Context, addr string, dial func(context.Context, string) (net.Conn, error)) error {
	nc, err := dial(ctx, addr)
	if err != nil {
		return &Error{Op: "connect", Table: b.table, Partition: -1, Node: addr, Class: code.ClassRetryElsewhere, Kind: ErrUnavailable, Cause: err}
	}
	b.addr, b.nc, b.in = addr, nc, bufio.NewReader(nc)
	return nil
}

func (b *Bins) login(ctx context.Context, proof aerospike.Fields) error {
	m := aerospike.Admin{Command: aerospike.AdminLogin, Fields: proof}
	return b.exchange(ctx, "login", m.AppendTo(aerospike.AppendFrameHeader(nil, aerospike.TypeAdmin)), false, b.timeouts.Meta, func(body []byte) (bool, error) {
		answer, _, err := aerospike.CutAdmin(body)
		if err == nil && answer.Result != aerospike.OK && answer.Result != securityOff {
			err = fmt.Errorf("%w (result %d)", secrets.ErrUnproven, answer.Result)
		}
		if err != nil {
			return false, b.failure("login", ErrDenied, err, false)
		}
		return false, nil
	})
}

// connected dials and logs in unless there is a connection already.
func (b *Bins) connected(ctx context.Context) error {
	switch {
	case b.nc != nil:
		return nil
	case b.connect == nil:
		return b.failure("connect", ErrClosed, nil, false)
	}
	err := b.connect(ctx)
	if err != nil {
		b.hangUp()
	}
	return err
}

func (b *Bins) hangUp() {
	if b.nc != nil {
		_ = b.nc.Close() // nothing is buffered that could be lost
		b.nc = nil
	}
}

// Close ends the connection.
func (b *Bins) Close() error {
	b.hangUp()
	b.connect = nil
	return nil
}

func (b *Bins) info(ctx context.Context, op, command string, write bool) (answer string, err error) {
	frame := append(aerospike.AppendFrameHeader(nil, aerospike.TypeInfo), command+"\n"...)
	err = b.exchange(ctx, op, frame, write, b.timeouts.Scan, func(body []byte) (bool, error) {
		answer = strings.TrimSpace(strings.TrimPrefix(string(body), command))
		return false, nil
	})
	return answer, err
}

// one sends a request that has a single reply; it is the binCall used outside transactions. An
// error code from the server is returned along with the reply. It leaves the connection open, unless
// the server has not reached a leader: it may be cut off, so the next call chooses a server anew.
func (b *Bins) one(ctx context.Context, op string, m aerospike.Message) (answer aerospike.Message, err error) {
	write, timeout := m.Info2 != 0, b.timeouts.Read
	if write {
		timeout = b.timeouts.Write
	}
	m.Timeout = millisecondsLeft(ctx, timeout)
	err = b.exchange(ctx, op, m.Frame(), write, timeout, func(body []byte) (_ bool, err error) {
		if answer, _, err = aerospike.ParseMessage(body); err != nil {
			err = b.failure(op, ErrProtocol, err, write)
		}
		return false, err
	})
	if err != nil {
		return aerospike.Message{}, err
	}
	if answer.Result == aerospike.Timeout || answer.Result == aerospike.Unavailable {
		b.hangUp()
	}
	return answer, b.refusal(op, answer.Result, write)
}

// stream makes a call that has many answers, and gives take all but the one that ends them.
func (b *Bins) stream(ctx context.Context, op string, m aerospike.Message, write bool, take func(*aerospike.Message) error) error {
	return b.exchange(ctx, op, m.Frame(), write, b.timeouts.Scan, func(body []byte) (more bool, err error) {
		for len(body) > 0 && err == nil {
			var answer aerospike.Message
			if answer, body, err = aerospike.ParseMessage(body); err != nil {
				return false, b.failure(op, ErrProtocol, err, write)
			}
			if answer.Info3&aerospike.Info3Last != 0 {
				return false, b.refusal(op, answer.Result, write)
			}
			err = take(&answer)
		}
		return true, err
	})
}

// exchange sends a frame and gives take the bodies of the answers. Any error ends the connection:
// what is left of an answer would be taken for the next one.
//
// frame must start with a frame header, whose length is filled in here. Each body is newly
// allocated, so take may retain it. Cancelling ctx closes the socket to interrupt the I/O. If write
// is set, an I/O error after the whole frame was written is an unknown outcome.
func (b *Bins) exchange(ctx context.Context, op string, frame []byte, write bool, timeout time.Duration, take func(body []byte) (more bool, err error)) (err error) {
	if ctx.Err() != nil {
		return b.broken(ctx, op, ctx.Err(), false)
	}
	if err := b.connected(ctx); err != nil {
		return err
	}
	if write {
		taskOf(ctx).countWrites(1)
	}
	nc := b.nc
	stop := context.AfterFunc(ctx, func() { _ = nc.Close() })
	defer func() {
		if !stop() || err != nil {
			b.hangUp()
		}
	}()
	aerospike.EndFrame(frame, 0)
	_ = nc.SetWriteDeadline(deadlineOf(ctx, timeout)) // fails on a closed connection only, as the write does
	if _, err := nc.Write(frame); err != nil {
		return b.broken(ctx, op, err, false)
	}
	for {
		body, err := b.receive(deadlineOf(ctx, timeout))
		if err != nil {
			return b.broken(ctx, op, err, write)
		}
		if more, err := take(body); err != nil || !more {
			return err
		}
	}
}

func (b *Bins) receive(deadline time.Time) ([]byte, error) {
	_ = b.nc.SetReadDeadline(deadline) // as in exchange
	header := make([]byte, aerospike.FrameHeaderLen)
	if _, err := io.ReadFull(b.in, header); err != nil {
		return nil, err
	}
	_, n, err := aerospike.ParseFrame(header)
	if err != nil {
		return nil, err
	}
	body := make([]byte, n)
	_, err = io.ReadFull(b.in, body)
	return body, err
}

// broken is the error for a connection that failed.
func (b *Bins) broken(ctx context.Context, op string, cause error, unknown bool) error {
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return b.failure(op, ErrCanceled, ctx.Err(), unknown)
	case ctx.Err() != nil, errors.Is(cause, os.ErrDeadlineExceeded):
		return b.failure(op, ErrTimeout, cause, unknown)
	}
	return b.failure(op, ErrUnavailable, cause, unknown)
}

// deadlineOf returns the deadline of ctx, or else timeout from now. It is evaluated for each frame,
// so without a deadline a scan can run for as long as data keeps arriving.
func deadlineOf(ctx context.Context, timeout time.Duration) time.Time {
	if deadline, has := ctx.Deadline(); has {
		return deadline
	}
	return time.Now().Add(timeout)
}

func millisecondsLeft(ctx context.Context, timeout time.Duration) uint32 {
	return uint32(min(max(time.Until(deadlineOf(ctx, timeout)).Milliseconds(), 1), math.MaxInt32))
}
