package console

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/host"
)

const (
	// minReportedSkew is how far a shard's clock must be ahead to be reported. A smaller difference could be
	// ordinary skew between nodes.
	minReportedSkew = 10 * time.Second
	// clockBackTimeout limits how long the command waits for one shard. The operation continues after the
	// timeout.
	clockBackTimeout = time.Minute
)

// showClocks serves replica.clock.
func (c *Console) showClocks(args []string) (string, error) {
	if len(args) > 0 {
		return "", errors.New("this command takes no arguments; use replica.set-clock-back to change clocks")
	}
	return c.eachClockAhead(nil, func(r *host.Replica, ahead time.Duration) string {
		return fmt.Sprintf("%s is %v ahead", r.Name(), ahead)
	})
}

// setClocksBack serves replica.set-clock-back. It requires confirmation because it deletes records.
func (c *Console) setClocksBack(args []string) (string, error) {
	if len(args) != 2 || args[1] != "yes" {
		return "", errors.New("expected `all yes`, or a shard such as `2.0 yes`")
	}
	if args[0] == "all" {
		args = nil
	}
	return c.eachClockAhead(args, func(r *host.Replica, ahead time.Duration) string {
		if err := setClockBack(r); err != nil {
			return fmt.Sprintf("%s: %v", r.Name(), err)
		}
		return fmt.Sprintf("%s: its clock was %v ahead and has been set back", r.Name(), ahead)
	})
}

// eachClockAhead calls visit for each selected shard that this node leads and whose clock is ahead, and joins
// the returned lines.
func (c *Console) eachClockAhead(args []string, visit func(*host.Replica, time.Duration) string) (string, error) {
	replicas, err := c.selected(args)
	if err != nil {
		return "", err
	}
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(replicas)) {
		r := replicas[name]
		if ahead := r.ClockAhead(); r.Leading() && ahead >= minReportedSkew {
			lines = append(lines, visit(r, ahead.Round(time.Second)))
		}
	}
	if len(lines) == 0 {
		return "no shard that this server leads has a clock that is ahead", nil
	}
	return strings.Join(lines, "\n"), nil
}

// setClockBack sets a shard's clock back, and waits until the leader has applied the entry. A timeout does
// not cancel the operation.
func setClockBack(r *host.Replica) error {
	err := wait.CallbackWithin(context.Background(), clockBackTimeout, r.SetClockBack)
	if err == context.DeadlineExceeded { //nolint:errorlint // that of the wait, and none that the shard has wrapped
		return errors.New("still in progress, because every record has to be checked; try again later")
	}
	return err
}
