package node

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/arionkv/arion/backup/store"
)

// secretTimeout bounds a command that fetches a secret.
const secretTimeout = 30 * time.Second

// backupKey follows a reference in the server's own settings: a path, file:PATH, or cmd:COMMAND, whose
// output is the key. It must never be given anything that came from the network.
func backupKey(reference string) ([]byte, error) {
	command, runs := strings.CutPrefix(reference, "cmd:")
	if !runs {
		return store.ReadKey(strings.TrimPrefix(reference, "file:"))
	}
	ctx, cancel := context.WithTimeout(context.Background(), secretTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Stderr, cmd.WaitDelay = os.Stderr, time.Second
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("backup.key_file: the command has failed: %w", err)
	}
	return store.ParseKey(text, "the output of the command")
}
