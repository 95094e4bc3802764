package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
)

// lockVerbs are about the sessions of an ordered table, and the locks that they own.
func lockVerbs() []verb {
	return []verb{
		{
			use: "lock <key> [value]", short: "wait for a lock, or to be elected, and hold it until q or an interrupt",
			example: "lock /locks/report --hold 1s\nlock /leader host-1 --hold 1s --session_timeout 5s", min: 1, max: 2, run: runLock,
			flags: func(f *pflag.FlagSet) {
				f.Duration("hold", 0, "release it after so long; 0 = not by itself")
				f.Duration("session_timeout", 10*time.Second, "after how long it is free if this shell dies, 2s to 5m")
				identityFlag(f)
			},
		}, {
			use: "session list", short: "show the sessions of all clients", example: "session list\nsession list -o json", run: runSessionList,
		}, {
			use: "session end <identity>", short: "end the sessions of a client, which deletes its ephemeral records and locks",
			example: "session end host-1 --yes\nsession end host-1 --dry-run", min: 1, max: 1, changes: true, run: runSessionEnd,
		},
	}
}

func identityFlag(f *pflag.FlagSet) {
	f.String("identity", "", "of the session, as session list shows it; default: host and process")
}

// orderedTable returns the current table, and refuses one that is known to have another model. If
// the model cannot be looked up, it leaves the decision to the servers.
func (c *verbRun) orderedTable(ctx context.Context) (*client.Ordered, error) {
	t, _, err := c.session.existingTable(ctx)
	if err != nil {
		return nil, err
	}
	if model := c.session.modelOf(ctx, t.Name()); model != "" && model != modelOrdered {
		return nil, &refusal{code: "NOT_ORDERED", exit: ExitFailed, what: c.verb + ": table " + quoted(t.Name()) + " has another model", try: "create <table> --model ordered"}
	}
	return t.Ordered(), nil
}

// openSession starts a session whose timeout is the value of the named flag. Its heartbeats run
// until the caller closes or abandons it.
func (c *verbRun) openSession(o *client.Ordered, timeoutFlag string) (*client.Session, error) {
	identity := c.flagText("identity")
	if identity == "" {
		host, _ := os.Hostname() // the process alone will do
		identity = fmt.Sprintf("shell-%s-%d", host, os.Getpid())
	}
	return o.Session(identity, c.flagDuration(timeoutFlag))
}

// runLock acquires a lock, which is an ephemeral record, and releases it by closing its session.
// The session is closed after an error too, since a write with an unknown outcome may have taken
// the lock. Closing ignores the cancellation of ctx: otherwise Ctrl-C would leave the lock held
// until the session times out.
func runLock(ctx context.Context, c *verbRun) error {
	value, err := c.keys(1) // one or none
	if err != nil {
		return err
	}
	o, err := c.orderedTable(ctx)
	if err != nil {
		return err
	}
	session, err := c.openSession(o, "session_timeout")
	if err != nil {
		return err
	}
	ctx, stop := c.untilQuit(ctx)
	defer stop()
	lock, err := session.Lock(ctx, c.text(0), slices.Concat(value...))
	if err == nil {
		err = c.hold(ctx, lock)
	}
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.session.Timeout)
	defer cancel()
	if err := errors.Join(err, session.Close(closing)); err != nil {
		return err
	}
	return c.done(summaryWith("released", "version", lock.Version))
}

// hold waits until the lock is to be released. An interrupt is a normal end; only losing the lock
// is an error. The version that it prints grows with each holder and can serve as a fencing token.
func (c *verbRun) hold(ctx context.Context, lock *client.Lock) error {
	var over <-chan time.Time
	if length := c.flagDuration("hold"); length > 0 {
		over = time.After(length)
	}
	if p := c.session.Printer; p.People() {
		fmt.Fprintf(p.Out, "locked, version %d\n", lock.Version)
	}
	select {
	case <-lock.Lost():
		return fmt.Errorf("the lock is lost: %w", client.ErrSessionEnded)
	case <-over:
	case <-ctx.Done():
	}
	return nil
}

func runSessionList(ctx context.Context, c *verbRun) error {
	o, err := c.orderedTable(ctx)
	if err != nil {
		return err
	}
	c.columns("identity", "partition", "session", "timeout")
	for s, err := range o.Sessions(ctx) {
		if err != nil {
			return err
		}
		c.row(s.Identity, s.Partition, s.ID, s.Timeout.String())
	}
	return c.done(render.Summary{})
}

// runSessionEnd ends all sessions with an identity. A client has one in each partition where it
// owns records. A session that expires between being listed and being ended counts as ended.
func runSessionEnd(ctx context.Context, c *verbRun) error {
	identity := c.text(0)
	p := plan{act: "end the sessions of " + quoted(identity), radius: "its ephemeral records and locks", object: identity, lost: true}
	if ok, err := c.proceed(p); !ok {
		return err
	}
	o, err := c.orderedTable(ctx)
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
		return c.notFound()
	}
	return c.done(summaryWith("OK", "ended", ended))
}
