package server

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/wait"
)

// hookRetry is the pause before a stop hook starts over.
const hookRetry = time.Second

// AwaitPermit waits, for at most timeout, until no shard and not the meta group needs the running server with these
// settings for its majority, and the meta leader has permitted it to stop. It passes to say what it waits for, and
// which groups are too small ever to spare the server.
func AwaitPermit(ctx context.Context, cfg *config.Config, timeout time.Duration, say func(string)) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cluster, conn, err := administer(ctx, cfg, connectTimeout, say)
	if err != nil {
		return err
	}
	defer conn.Close()
	lasting, err := cluster.WaitStopPermit(ctx, cfg.RPCAddress())
	for _, need := range lasting {
		say("warning: " + need.String())
	}
	return err
}

// AwaitAndDrain is the stop hook of a replica server: AwaitPermit, and then Drain. It returns at most 50 seconds
// after the timeout.
func AwaitAndDrain(
	ctx context.Context, cfg *config.Config, timeout time.Duration, say func(string),
) (status string, err error) {
	hook := replicaHook{
		await: func(timeout time.Duration) error { return AwaitPermit(ctx, cfg, timeout, say) },
		drain: func() (string, error) { return Drain(ctx, cfg) },
		renew: func() error { return AwaitPermit(ctx, cfg, drainCallTimeout, func(string) {}) },
		say:   say,
	}
	return hook.run(ctx, timeout)
}

// replicaHook has the steps of AwaitAndDrain.
type replicaHook struct {
	await func(timeout time.Duration) error
	drain func() (status string, err error)
	renew func() error
	say   func(string)
}

// run starts over, while time remains, if the cluster changes after the wait: another server may fail, the meta
// servers may restart, or the permit may expire during a slow drain and go to another server.
func (h replicaHook) run(ctx context.Context, timeout time.Duration) (string, error) {
	for deadline := time.Now().Add(timeout); ; {
		needed := h.await(time.Until(deadline))
		status, failed := h.drain() // also if the wait has failed, because the server is stopped regardless
		if needed != nil {
			return status, errors.Join(needed, failed)
		}
		// Leaders that do not move are no reason to wait any longer, as long as the quorums hold without the server.
		if failed == nil || errors.Is(failed, errStillMoving) {
			needed = h.renew()
			if needed == nil {
				return status, failed
			}
		}
		err := errors.Join(needed, failed)
		if time.Until(deadline) <= hookRetry || !wait.Sleep(ctx, hookRetry) {
			return status, err
		}
		h.say("waiting again: " + err.Error())
	}
}
