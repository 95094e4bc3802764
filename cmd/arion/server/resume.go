package server

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/ops/metacmd"
)

// hookFile is the name of a marker file in the node's directory. The stop hook drains the node, and normally
// cancels the drain afterwards. The node stays drained if the meta servers stop first, or if the hook is killed.
// The file exists whenever the hook's drain may still be in effect. The catalog does not record who drained a
// node, so the file is the only way to distinguish the hook's drain from an operator's drain.
const hookFile = "drained-by-hook"

const resumeRetry = time.Second

func hookPath(cfg *config.Config) string { return filepath.Join(cfg.Node.Dir, hookFile) }

// ResumeAfterHook resumes a starting replica server if its stop hook left it drained. It retries until it
// succeeds or ctx is done.
func ResumeAfterHook(ctx context.Context, cfg *config.Config, log logrus.FieldLogger) {
	if _, err := os.Stat(hookPath(cfg)); err != nil {
		return
	}
	log.Info("the stop hook may have left this node drained; it will be resumed once the meta servers respond")
	for {
		err := resumeNode(ctx, cfg)
		if err == nil {
			break
		}
		log.WithError(err).Debug("cannot resume this node yet")
		if !wait.Sleep(ctx, resumeRetry) {
			return
		}
	}
	if err := os.Remove(hookPath(cfg)); err != nil {
		log.WithError(err).Warn(
			"cannot remove the stop hook's marker file; the next start will also cancel any leader drain of this node")
	}
}

// resumeNode cancels a leader-only drain of this node. It leaves a full drain in place: the hook never moves
// replicas, so an operator must have started it.
func resumeNode(ctx context.Context, cfg *config.Config) error {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	cluster, conn, err := administer(ctx, cfg, 0, nil)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	drains, err := admin.Call(ctx, cluster, metacmd.NodeDrainStatus, cfg.RPCAddress())
	if err == nil && len(drains) == 1 && drains[0].State == "relieved" {
		_, err = cluster.ResumeNode(ctx, cfg.RPCAddress())
	}
	return err
}
