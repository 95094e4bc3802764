package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/ops/metacmd"
)

const (
	drainTimeout     = 30 * time.Second
	drainCallTimeout = 10 * time.Second
	drainPoll        = 200 * time.Millisecond
)

// Drain moves the leaders off the running replica server with these settings, ahead of its stop,
// and returns the last status of the drain.
//
// It leaves the node's mark in the catalog as it found it. Nobody resumes a restarted pod, so
// marks left by a rolling update would leave leaders nowhere to go; and a drain that an operator
// has begun must outlast the restart.
func Drain(ctx context.Context, cfg *config.Config) (status string, err error) {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	cluster, conn, err := administer(ctx, cfg, nil)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	addr := cfg.RPCAddress()
	drains, err := admin.Call(ctx, cluster, metacmd.NodeDrainStatus, addr)
	if err != nil {
		return "", err
	}
	if len(drains.Jobs()) > 0 {
		return drains.Text(), nil
	}
	defer func() { // also after a failure: the mark may have been set all the same
		if _, failed := cluster.ResumeNode(context.WithoutCancel(ctx), addr); failed != nil {
			err = errors.Join(err, fmt.Errorf("the node may get no leaders until `arion node resume %s`: %w", addr, failed))
		}
	}()
	if _, err := cluster.DrainNode(ctx, addr, true); err != nil {
		return "", err
	}
	return awaitDrain(ctx, cluster, addr)
}

// AwaitSpare waits, for at most patience, until no shard and not the meta group needs the running server
// with these settings for its majority. It tells say what it waits for, and which groups are too small
// ever to spare the server.
func AwaitSpare(ctx context.Context, cfg *config.Config, patience time.Duration, say func(string)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	cluster, conn, err := administer(ctx, cfg, say)
	if err != nil {
		return err
	}
	defer conn.Close()
	lasting, err := cluster.WaitCanStop(ctx, cfg.RPCAddress())
	for _, need := range lasting {
		say("warning: " + need.String())
	}
	return err
}

// administer connects to the cluster as the server with these settings. The caller closes the client.
func administer(ctx context.Context, cfg *config.Config, say func(string)) (*admin.Admin, *client.Client, error) {
	trust, err := node.OpenTrust(cfg.TLS)
	if err != nil {
		return nil, nil, err
	}
	metas := node.Metas(cfg)
	conn, err := client.Open(ctx, metas, client.WithTLS(trust.Dialer()))
	if err != nil {
		return nil, nil, err
	}
	return admin.New(conn).With(admin.Options{Metas: metas, Timeout: drainCallTimeout, Progress: say}), conn, nil
}

// awaitDrain waits until every leader that can move has moved, and the shards can spare the node.
func awaitDrain(ctx context.Context, cluster *admin.Admin, addr string) (string, error) {
	for {
		drains, err := admin.Call(ctx, cluster, metacmd.NodeDrainStatus, addr)
		if err != nil {
			return "", err
		}
		status := drains.Text()
		if len(drains) == 0 || drains[0].Progress != "moving" {
			return status, nil
		}
		select {
		case <-ctx.Done():
			return "", fmt.Errorf("the node is still needed (%s): %w", status, ctx.Err())
		case <-time.After(drainPoll):
		}
	}
}
