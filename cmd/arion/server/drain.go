package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/ops/metacmd"
)

const (
	drainTimeout     = 30 * time.Second
	drainCallTimeout = 10 * time.Second
	drainPoll        = 200 * time.Millisecond
	// connectTimeout covers the restart of a cluster's only meta server. It is short, because the meta servers never
	// return when the whole cluster stops.
	connectTimeout = 20 * time.Second
)

// errFullDrain means that an operator has replaced the hook's drain with a full drain, which must stay.
var errFullDrain = errors.New("the node's replicas are being drained")

// errStillMoving means that the drain has not finished in time.
var errStillMoving = errors.New("the node cannot be stopped safely yet")

// Drain moves the leaders off the running replica server with these settings, ahead of its stop,
// and returns the last status of the drain.
//
// It leaves the node's mark in the catalog as it found it. Nobody resumes a restarted pod, so
// marks left by a rolling update would leave leaders nowhere to go; and a drain that an operator
// has begun must outlast the restart. If it cannot remove its mark, ResumeAfterHook does.
func Drain(ctx context.Context, cfg *config.Config) (status string, err error) {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	cluster, conn, err := administer(ctx, cfg, 0, nil)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	addr := cfg.RPCAddress()
	drains, err := admin.Call(ctx, cluster, metacmd.NodeDrainStatus, addr)
	if err != nil {
		return "", err
	}
	_, noMarker := os.Stat(hookPath(cfg))
	leftByHook := noMarker == nil && len(drains) == 1 && drains[0].State == "relieved" // by an earlier attempt
	if len(drains.Jobs()) > 0 && !leftByHook {
		return drains.Text(), nil
	}
	until := "it restarts or "
	if durable.ReplaceFile(hookPath(cfg), nil) != nil { // on a full disk, for example, the leaders should still move
		until = ""
	}
	defer func() { // also after a failure: the mark may have been set all the same
		var failed error
		if errors.Is(err, errFullDrain) {
			err = nil
		} else {
			_, failed = cluster.ResumeNode(context.WithoutCancel(ctx), addr)
		}
		if failed != nil {
			failed = fmt.Errorf("the node may not lead any shards until %syou run `arion node resume "+
				"%s`: %w", until, addr, failed)
			err = errors.Join(err, failed)
		} else if until != "" {
			err = errors.Join(err, os.Remove(hookPath(cfg)))
		}
	}()
	if _, err := cluster.DrainNode(ctx, addr, true); err != nil {
		return "", err
	}
	return awaitDrain(ctx, cluster, addr)
}

// administer connects to the cluster as the server with these settings. It retries for retryFor while no meta server
// can be reached. The caller closes the client.
func administer(
	ctx context.Context, cfg *config.Config, retryFor time.Duration, say func(string),
) (*admin.Admin, *client.Client, error) {
	trust, err := node.OpenTrust(cfg.TLS)
	if err != nil {
		return nil, nil, err
	}
	metas := node.Metas(cfg)
	conn, err := openWithin(ctx, retryFor, func() (*client.Client, error) {
		return client.Open(ctx, metas, client.WithTLS(trust.Dialer()))
	})
	if err != nil {
		return nil, nil, err
	}
	return admin.New(conn).With(admin.Options{Metas: metas, Timeout: drainCallTimeout, Progress: say}), conn, nil
}

// openWithin repeats open for at most retryFor while no meta server answers.
func openWithin(
	ctx context.Context, retryFor time.Duration, open func() (*client.Client, error),
) (*client.Client, error) {
	for deadline := time.Now().Add(retryFor); ; {
		conn, err := open()
		unreachable := errors.Is(err, client.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded)
		if !unreachable || !time.Now().Before(deadline) || !wait.Sleep(ctx, drainPoll) {
			return conn, err
		}
	}
}

// awaitDrain waits until every leader that can move has moved, and the shards can spare the node.
func awaitDrain(ctx context.Context, cluster *admin.Admin, addr string) (string, error) {
	var status string
	for {
		drains, err := admin.Call(ctx, cluster, metacmd.NodeDrainStatus, addr)
		if err != nil && status != "" && ctx.Err() != nil {
			return "", fmt.Errorf("%w (%s): %w", errStillMoving, status, err)
		}
		if err != nil {
			return "", err
		}
		status = drains.Text()
		if len(drains) == 1 && drains[0].State == "draining" {
			return status, errFullDrain
		}
		if len(drains) == 0 || drains[0].Progress != "moving" {
			return status, nil
		}
		select {
		case <-ctx.Done():
			return "", fmt.Errorf("%w (%s): %w", errStillMoving, status, ctx.Err())
		case <-time.After(drainPoll):
		}
	}
}
