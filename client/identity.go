package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/mux"
)

// ErrOtherCluster is the cause of a failure at an address that leads to another cluster than the client's.
var ErrOtherCluster = mux.ErrOtherCluster

// majorityWait bounds how long Open waits for further meta servers, if the first answers leave open which cluster has
// most of the given addresses. It leaves the caller at least half of its time.
const majorityWait = time.Second

// ClusterID returns the random number that identifies the client's cluster. It is 0 if the servers do not tell it, as
// the servers of Apache Pegasus do not.
func (c *Client) ClusterID() int64 { return c.metas.Cluster() }

// WithKnownCluster passes on the results of ClusterID and MetaServers of an earlier client. The new client then finds
// that cluster even if its meta servers have left the addresses that Open is given. Unlike those addresses, metas are
// used only while they lead to the same cluster. The option does nothing if id is 0.
func WithKnownCluster(id int64, metas []string) Option {
	return func(c *config) { c.knownCluster, c.knownMetas = id, metas }
}

// WithClusterID pins the client to the cluster with this id, which ClusterID returns. The client then sends requests
// only to servers that report this id, and never follows a cluster that replaces its own. Calls that reach no such
// server fail with an error that matches ErrOtherCluster and names both ids. Open fails if id is not positive.
func WithClusterID(id int64) Option {
	return func(c *config) { c.pinned, c.pinnedCluster = true, id }
}

func (c *Client) admit(addr string, server *arion.MetasResponse) bool {
	c.mismatch.Store(nil)
	return c.metas.Admit(addr, server)
}

func (c *Client) onDisconnect(addr string, err error) {
	if mismatch, ok := errors.AsType[*mux.PinError](err); ok {
		c.mismatch.Store(mismatch)
	}
	c.cfg.hooks.onDisconnect(addr, err)
}

// withMismatch adds the reason why a pinned client finds no server to the cause of a timeout, which may be nil.
func (c *Client) withMismatch(cause error) error {
	mismatch := c.mismatch.Load()
	switch {
	case mismatch == nil || errors.Is(cause, ErrOtherCluster):
		return cause
	case cause == nil:
		return mismatch
	}
	return fmt.Errorf("%w: %w", cause, mismatch)
}

// join chooses the client's cluster, and makes sure that one of its meta servers answers.
func (c *Client) join(ctx context.Context) error {
	ctx, cancel := c.metaContext(ctx)
	defer cancel()
	err := c.reach(ctx, c.metas.Known())
	if errors.Is(err, mux.ErrOtherCluster) { // it may have replaced the cluster of WithKnownCluster
		c.metas.Learn(ctx)
		err = c.reach(ctx, c.metas.Known())
	}
	c.metas.Settle()
	return err
}

// reach connects to all meta servers in parallel, and returns when one has answered and the cluster can be chosen.
// Rejected credentials end it at once, unless another server has accepted them.
func (c *Client) reach(ctx context.Context, metas []string) error {
	errs := make(chan error, len(metas))
	for _, addr := range metas {
		c.wg.Go(func() {
			_, err := c.pool.Connect(ctx, addr)
			if err != nil {
				err = fmt.Errorf("meta server %s: %w", addr, c.cfg.explainRefusal(ctx, addr, err))
			}
			errs <- err
		})
	}
	var all []error
	for left := len(metas) - 1; left >= 0; left-- {
		err := <-errs
		if err == nil {
			c.awaitMajority(ctx, errs, left)
			return nil
		}
		if errors.Is(kindOfLocal(err), ErrDenied) {
			return fmt.Errorf("%w: %w", ErrDenied, err)
		}
		all = append(all, err)
	}
	return fmt.Errorf("%w: %w", noMetaServerError{}, errors.Join(all...))
}

// awaitMajority waits for the attempts to connect that are left, for as long as they can decide the cluster.
func (c *Client) awaitMajority(ctx context.Context, attempts <-chan error, left int) {
	deadline, _ := ctx.Deadline() // join has set one
	late := time.After(min(majorityWait, time.Until(deadline)/2))
	for ; left > 0 && c.metas.Undecided(); left-- {
		select {
		case <-attempts:
		case <-late:
			return
		}
	}
}
