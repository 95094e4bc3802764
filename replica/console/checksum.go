package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/shard"
)

// checksumTimeout is the default timeout of the replica.checksum command, which reads all of a replica's data.
// After this long, the caller has most likely stopped waiting.
const checksumTimeout = 5 * time.Minute

// checksumLine is the result for one replica in the reply to replica.checksum.
type checksumLine struct {
	Shard     string `json:"shard"` // table.number
	ReplicaID int64  `json:"replica"`
	shard.Checksum
	Error string `json:"error,omitempty"`
	// TimedOut is set if Error reports only that the time limit was exceeded.
	TimedOut bool `json:"timed_out,omitempty"`
}

// checksum serves replica.checksum, and returns a JSON list. While writes are in progress, a shard's replicas
// are at different log indexes, so different checksums prove nothing and the caller should retry.
func (c *Console) checksum(args []string) (string, error) {
	replicas, err := c.selected(args)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.Background(), checksumLimit(args))
	defer cancel()
	lines := make([]checksumLine, 0, len(replicas))
	for _, name := range slices.Sorted(maps.Keys(replicas)) {
		r := replicas[name]
		line := checksumLine{Shard: name, ReplicaID: r.ReplicaID()}
		line.Checksum, err = c.reads.checksum(ctx, c.o.Host.Jobs(), r)
		if err != nil {
			line.Error, line.TimedOut = err.Error(), errors.Is(err, context.DeadlineExceeded)
		}
		lines = append(lines, line)
	}
	text, err := json.Marshal(lines)
	return string(text), err
}

// cancelChecksum serves ops.CancelChecksumCommand.
func (c *Console) cancelChecksum(args []string) (string, error) {
	replicas, err := c.selected(args)
	if err != nil {
		return "", err
	}
	cancelled := 0
	for _, r := range replicas {
		if c.reads.cancel(r) {
			cancelled++
		}
	}
	return "cancelled " + plural.Count(cancelled, "checksum"), nil
}

// checksumLimit returns the timeout given as the second argument, or the default. An
// argument that is not a duration is ignored.
func checksumLimit(args []string) time.Duration {
	if len(args) > 1 {
		limit, err := time.ParseDuration(args[1])
		if err == nil && limit > 0 {
			return limit
		}
	}
	return checksumTimeout
}

// compare starts a comparison of each selected shard that this node leads. It does not wait; the
// replicas report their digests to the meta servers.
func (c *Console) compare(args []string) (string, error) {
	replicas, err := c.selected(args)
	if err != nil {
		return "", err
	}
	begun := 0
	for _, r := range replicas {
		if r.Leading() {
			r.Compare(func(error) {})
			begun++
		}
	}
	if begun == 1 {
		return "1 shard is being compared", nil
	}
	return fmt.Sprintf("%d shards are being compared", begun), nil
}

// selected returns the open replicas that a command's arguments select, keyed by shard name.
func (c *Console) selected(args []string) (map[string]*host.Replica, error) {
	replicas := map[string]*host.Replica{}
	if len(args) == 0 {
		c.o.Host.Each(func(_, _ int32, r *host.Replica) { replicas[r.Name()] = r })
		return replicas, nil
	}
	table, index, ok := parseShard(args[0])
	if !ok {
		return nil, fmt.Errorf("'%s' is not a shard; expected table.shard, for example 2.0", args[0])
	}
	r, ok := c.o.Host.Lookup(table, index)
	if !ok {
		return nil, fmt.Errorf("no open replica of shard %s on this node", args[0])
	}
	replicas[args[0]] = r
	return replicas, nil
}

func parseShard(text string) (table, index int32, ok bool) {
	a, b, dot := strings.Cut(text, ".")
	t, err1 := strconv.ParseInt(a, 10, 32)
	i, err2 := strconv.ParseInt(b, 10, 32)
	return int32(t), int32(i), dot && err1 == nil && err2 == nil && t > 0 && i >= 0
}
