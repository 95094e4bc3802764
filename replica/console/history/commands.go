package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/ops"
)

// Register adds the remote commands that return the history.
func (r *Recorder) Register(commands *remotecmd.Registry) {
	commands.Add(remotecmd.Command{
		Name: ops.HistoryCommand, Args: "minutes [table]", Run: r.show,
		Help: "requests, latency, errors, CPU and disk usage for the given number of minutes, for this server and the " +
			"servers whose history it copies",
	})
	commands.Add(remotecmd.Command{
		Name: ops.HistoryCopyCommand, Args: "address minute", Run: r.copy,
		Help: "used by replica servers: the history of one server, starting at the given minute",
	})
}

func (r *Recorder) show(args []string) (string, error) {
	if len(args) == 0 || len(args) > 2 {
		return "", errors.New("expected a number of minutes, and optionally a table")
	}
	minutes, err := strconv.ParseInt(args[0], 10, 64)
	if err != nil || minutes < 1 || minutes > ops.HistoryMinutes {
		return "", fmt.Errorf("%q is not a number of minutes from 1 to %d", args[0], ops.HistoryMinutes)
	}
	table := ""
	if len(args) == 2 {
		table = args[1]
	}
	r.record()
	r.mu.Lock()
	condensed := r.history.Condensed(ops.ColumnsOf(time.Now().Unix()/60, minutes), table)
	r.mu.Unlock()
	text, err := json.Marshal(condensed)
	return string(text), err
}

func (r *Recorder) copy(args []string) (string, error) {
	if len(args) != 2 {
		return "", errors.New("expected the address of a replica server and a time in minutes since 1970")
	}
	since, err := strconv.ParseInt(args[1], 10, 64)
	if err != nil {
		return "", fmt.Errorf("%q is not a time in minutes since 1970", args[1])
	}
	r.record() // the caller's timer fires at the same time as ours, and may win
	r.mu.Lock()
	samples := slices.Clone(r.history.Since(args[0], since))
	r.mu.Unlock()
	text, err := json.Marshal(samples)
	return string(text), err
}
