package replica

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/replica/host"
)

const (
	// aheadNoticed is a lead of a shard's clock that no difference between nodes
	// explains.
	aheadNoticed = 10 * time.Second
	// clockBackTimeout bounds the wait for one shard; it goes on beyond it.
	clockBackTimeout = time.Minute
)

// clockCommand shows shard clocks that are ahead, and sets them back.
func (s *Server) clockCommand() remotecmd.Command {
	return remotecmd.Command{
		Name: "replica.clock", Args: "[all|TABLE.SHARD yes]", Run: s.shardClocks,
		Help: "shards led here whose clock is ahead, so that records with a TTL end early; with yes it is set back, " +
			"and what had expired by it is deleted for good",
	}
}

func (s *Server) shardClocks(args []string) (string, error) {
	set := len(args) == 2 && args[1] == "yes"
	if len(args) > 0 && !set {
		return "", errors.New("want nothing, or `all yes`, or a shard such as `2.0 yes`")
	}
	if set && args[0] == "all" {
		args = nil
	}
	replicas, err := s.selected(args)
	if err != nil {
		return "", err
	}
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(replicas)) {
		r := replicas[name]
		ahead := r.ClockAhead()
		if !r.Leading() || ahead < aheadNoticed {
			continue
		}
		line := fmt.Sprintf("%s is %v ahead", name, ahead.Round(time.Second))
		if set {
			line = fmt.Sprintf("%s was %v ahead and is set back", name, ahead.Round(time.Second))
			if err := setClockBack(r); err != nil {
				line = fmt.Sprintf("%s: %v", name, err)
			}
		}
		lines = append(lines, line)
	}
	if len(lines) == 0 {
		return "no shard led here has a clock that is ahead", nil
	}
	return strings.Join(lines, "\n"), nil
}

func setClockBack(r *host.Replica) error {
	done := make(chan error, 1)
	r.SetClockBack(func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-time.After(clockBackTimeout):
		return errors.New("under way: it looks at every record; ask again later")
	}
}
