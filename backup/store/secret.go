package store

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// secretTimeout is the timeout for a command that fetches a secret.
const secretTimeout = 30 * time.Second

// Configured returns the Options for the given values of the server settings backup.dir and backup.key_file.
func Configured(dir, keyFile string) (Options, error) {
	key, err := backupKey(keyFile)
	return Options{Dir: dir, Key: key}, err
}

// backupKey loads the backup encryption key. The reference is a path, file:PATH, or cmd:COMMAND, where the
// command prints the key. Because it can run a command, the reference must come from the server's own
// configuration and never from the network.
func backupKey(reference string) ([]byte, error) {
	command, runs := strings.CutPrefix(reference, "cmd:")
	if !runs {
		return ReadKey(strings.TrimPrefix(reference, "file:"))
	}
	ctx, cancel := context.WithTimeout(context.Background(), secretTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Stderr, cmd.WaitDelay = os.Stderr, time.Second
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("backup.key_file: the command failed: %w", err)
	}
	return ParseKey(text, "the output of the command")
}
