package store

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// secretTimeout bounds a command that fetches a secret.
const secretTimeout = 30 * time.Second

// Configured returns the Options of a server with the settings backup.dir and backup.key_file.
func Configured(dir, keyFile string) (Options, error) {
	key, err := backupKey(keyFile)
	return Options{Dir: dir, Key: key}, err
}

// backupKey follows a reference in the server's own settings: a path, file:PATH, or cmd:COMMAND, whose
// output is the key. It must never be given anything that came from the network.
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
		return nil, fmt.Errorf("backup.key_file: the command has failed: %w", err)
	}
	return ParseKey(text, "the output of the command")
}
