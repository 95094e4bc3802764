package records

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// LockVerbs returns the commands for the sessions of an ordered table and the locks that they own.
func LockVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "lock <key> [value]",
			Short:   "acquire a lock or leadership, waiting if necessary, and hold it until you press q or Ctrl-C",
			Example: "lock /locks/report --hold 1s\nlock /leader host-1 --hold 1s --session_timeout 5s", Min: 1, Max: 2, Run: runLock,
			Flags: func(f *pflag.FlagSet) {
				f.Duration("hold", 0, "release the lock after this time; 0 = hold it until interrupted")
				f.Duration("session_timeout", 10*time.Second,
					"time after which the lock is released if this shell dies, from 2s to 5m")
				identityFlag(f)
			},
		}, {
			Use: "session list", Short: "show the sessions of all clients", Example: "session list\nsession list -o json", Run: runSessionList,
		}, {
			Use: "session end <identity>", Short: "end the sessions of a client, which deletes its ephemeral records and locks",
			Example: "session end host-1 --yes\nsession end host-1 --dry-run", Min: 1, Max: 1, Changes: true, Run: runSessionEnd,
		},
	}
}

func identityFlag(f *pflag.FlagSet) {
	f.String("identity", "", "identity of the session, as shown by session list; default: host name and process id")
}

// OrderedTable returns the current table as an ordered table, or an error if it has a different model. If the
// model cannot be looked up, the check is left to the servers.
func OrderedTable(ctx context.Context, c *cli.Run) (*client.Ordered, error) {
	t, _, err := c.Session.ExistingTable(ctx)
	if err != nil {
		return nil, err
	}
	if model := c.Session.ModelOf(ctx, t.Name()); model != "" && model != cli.ModelOrdered {
		return nil, &cli.Refusal{Code: "NOT_ORDERED", Exit: cli.ExitFailed, What: c.Verb + ": table " +
			cli.Quoted(t.Name()) + " does not use the ordered model", Try: "create <table> --model ordered"}
	}
	return t.Ordered(), nil
}

// openSession starts a client session on an ordered table. The timeoutFlag parameter names the flag that holds
// the session's timeout. The session sends heartbeats until the caller closes or abandons it.
func openSession(c *cli.Run, o *client.Ordered, timeoutFlag string) (*client.Session, error) {
	identity := c.FlagText("identity")
	if identity == "" {
		host, _ := os.Hostname() // on error, the process id alone is enough
		identity = fmt.Sprintf("shell-%s-%d", host, os.Getpid())
	}
	return o.Session(identity, c.FlagDuration(timeoutFlag))
}

// runLock acquires a lock, which is an ephemeral record, and releases it by closing the session. The session
// is also closed after an error, because a write with an unknown outcome may have acquired the lock. Closing
// ignores the cancellation of ctx; otherwise Ctrl-C would leave the lock held until the session times out.
func runLock(ctx context.Context, c *cli.Run) error {
	value, err := c.Keys(1) // the value is optional
	if err != nil {
		return err
	}
	o, err := OrderedTable(ctx, c)
	if err != nil {
		return err
	}
	session, err := openSession(c, o, "session_timeout")
	if err != nil {
		return err
	}
	ctx, stop := c.UntilQuit(ctx)
	defer stop()
	lock, err := session.Lock(ctx, c.Text(0), slices.Concat(value...))
	if err == nil {
		err = holdLock(ctx, c, lock)
	}
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.Session.Timeout)
	defer cancel()
	if err := errors.Join(err, session.Close(closing)); err != nil {
		return err
	}
	return c.Done(cli.SummaryWith("released", "version", lock.Version))
}

// holdLock blocks until --hold has elapsed or the user interrupts the command. It returns an error only if
// the lock is lost. The version that it prints increases with each holder, and can serve as a fencing token.
func holdLock(ctx context.Context, c *cli.Run, lock *client.Lock) error {
	var over <-chan time.Time
	if length := c.FlagDuration("hold"); length > 0 {
		over = time.After(length)
	}
	if p := c.Session.Printer; p.People() {
		_, _ = fmt.Fprintf(p.Out, "locked, version %d\n", lock.Version)
	}
	select {
	case <-lock.Lost():
		return fmt.Errorf("the lock was lost: %w", client.ErrSessionEnded)
	case <-over:
	case <-ctx.Done():
	}
	return nil
}

func runSessionList(ctx context.Context, c *cli.Run) error {
	o, err := OrderedTable(ctx, c)
	if err != nil {
		return err
	}
	c.Columns("identity", "partition", "session", "timeout")
	for s, err := range o.Sessions(ctx) {
		if err != nil {
			return err
		}
		c.Row(s.Identity, s.Partition, s.ID, s.Timeout.String())
	}
	return c.Done(render.Summary{})
}

// runSessionEnd ends all sessions with the given identity. A client has one session in each partition in
// which it owns records. A session that expires after it is listed counts as ended.
func runSessionEnd(ctx context.Context, c *cli.Run) error {
	identity := c.Text(0)
	p := cli.Plan{Act: "end the sessions of " + cli.Quoted(identity),
		Radius: "this deletes their ephemeral records and locks", Object: identity, Lost: true}
	if ok, err := c.Proceed(p); !ok {
		return err
	}
	o, err := OrderedTable(ctx, c)
	if err != nil {
		return err
	}
	ended := 0
	for s, err := range o.Sessions(ctx) {
		if err == nil && s.Identity == identity {
			ended++
			err = o.EndSession(ctx, s)
		}
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return err
		}
	}
	if ended == 0 {
		return c.NotFound()
	}
	return c.Done(cli.SummaryWith("OK", "ended", ended))
}
