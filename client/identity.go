package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/mux"
)

// ErrOtherCluster is the cause of a failed call to a server that belongs to a different cluster than the
// client's. A client never moves to another cluster. If its cluster was replaced, close it and open a new one.
var ErrOtherCluster = mux.ErrOtherCluster

// majorityWait is the maximum time that Open waits for more meta servers to respond, if the first responses
// do not show which cluster has a majority of the given addresses. The wait is also limited to half of the
// caller's remaining time.
const majorityWait = time.Second

// ClusterID returns the random number that identifies the client's cluster. It returns 0 if the servers do
// not report one, as is the case with Apache Pegasus.
func (c *Client) ClusterID() int64 { return c.metas.Cluster() }

// WithKnownCluster gives a new client the ClusterID and MetaServers of an earlier client. The new client can
// then find that cluster even if its meta servers are no longer at the addresses passed to Open. It sends nothing to
// another cluster. The option has no effect if id is 0.
func WithKnownCluster(id int64, metas []string) Option {
	return func(c *config) { c.knownCluster, c.knownMetas = id, metas }
}

func (c toolClient) FinalCluster() int64 { return c.metas.FinalCluster() }

// WithClusterID pins the client to the cluster with the given ID, as returned by ClusterID. The client then
// sends requests only to servers that report this ID, so that Open too fails at another cluster.
// If a call reaches no such server, it fails with an error that matches ErrOtherCluster and includes both
// IDs. Open fails if id is not positive.
func WithClusterID(id int64) Option {
	return func(c *config) { c.pinned, c.pinnedCluster = true, id }
}

func (c *Client) admit(addr string, server *arion.MetasResponse, unconfirmed bool) error {
	err := c.metas.Admit(addr, server, unconfirmed)
	mismatch, _ := errors.AsType[*route.MismatchError](err)
	if !c.cfg.pinned && !route.IsReplaced(err) { // one stray address does not explain the failures at others
		mismatch = nil
	}
	c.mismatch.Store(mismatch)
	return err
}

// withMismatch adds the latest cluster ID mismatch, if any, to the cause of a failure to reach a server. cause may be
// nil.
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

// join determines which cluster the client belongs to, and verifies that one of its meta servers responds.
func (c *Client) join(ctx context.Context) error {
	ctx, cancel := c.metaContext(ctx)
	defer cancel()
	err := c.reach(ctx, c.metas.Known())
	if errors.Is(err, mux.ErrOtherCluster) && c.ClusterID() == 0 { // the name service may yet confirm a cached address
		c.metas.Learn(ctx)
		err = c.reach(ctx, c.metas.Known())
	}
	c.metas.Settle()
	return err
}

// reach connects to all meta servers in parallel, and returns once one has responded and the cluster can be
// determined. It fails immediately if a server rejects the credentials, unless another server has already
// accepted them.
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

// awaitMajority waits for the remaining connection attempts, for as long as their results could affect which
// cluster is chosen.
func (c *Client) awaitMajority(ctx context.Context, attempts <-chan error, left int) {
	deadline, _ := ctx.Deadline() // join always sets a deadline
	late := time.After(min(majorityWait, time.Until(deadline)/2))
	for ; left > 0 && c.metas.Undecided(); left-- {
		select {
		case <-attempts:
		case <-late:
			return
		}
	}
}
