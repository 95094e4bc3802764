// Package clustercopy copies the tables of a running cluster that speaks Pegasus's protocol into
// Arion: their partition counts, settings, records and expiry times. It only reads from the source.
//
// Plan decides what becomes of each table, before anything is changed. Run then takes the tables in
// turn: it creates one, copies its records (records.go), compares both sides (verify.go), and only
// then gives it the settings that would have disturbed the copy (settings.go).
package clustercopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

// Copy is one copy of a cluster. Set From, To and any of the other fields, then call Plan and Run.
type Copy struct {
	From, To *admin.Admin
	Only     []string // the tables to copy; empty = all
	Replicas int      // of the new tables; 0 = as many as in the source
	Lanes    int      // scans at a time; 0 = 8

	// State is what earlier runs have saved, or the zero value.
	State State
	// Save stores the state, about once a second while records are copied. Calls do not overlap.
	Save func(State) error
	// Began announces a step, such as the copy or the comparison of a table.
	Began func(step string)
	// Read reports records of the source that the present step has handled. It is called
	// concurrently, and may wait in order to limit the rate.
	Read func(ctx context.Context, records int) error

	mu    sync.Mutex // guards State and saved while the lanes run
	saved time.Time
}

// State says how far each table is, by its name.
type State map[string]*Progress

// Progress is the state of one table. The identities show when a name has passed to another table.
type Progress struct {
	Source  identity        `json:"source"`
	Target  identity        `json:"target"`
	Cursors []client.Cursor `json:"cursors,omitempty"` // of the scans that have not ended; a finished one is empty
	Largest int             `json:"largest"`           // bytes of the largest value
	Differs bool            `json:"differs,omitempty"` // the comparison failed, so the next run begins anew
	Done    bool            `json:"done,omitempty"`
}

// identity tells a table from a later one of its name, also in a cluster that was set up anew and counts its ids again.
type identity struct {
	ID      int32 `json:"id"`
	Created int64 `json:"created"`
}

func identityOf(t admin.Table) identity { return identity{t.ID, t.Created.Unix()} }

// Result describes a table that was copied and found equal.
type Result struct {
	Records int64
	// Expiring counts those of them that were copied but not compared, because they were about to expire.
	Expiring int64
	Notes    []string // what differs from the source, in sentences
}

// ErrDiffers means that the copy of a table does not equal the source.
var ErrDiffers = admin.ErrTablesDiffer

// Run copies the table and verifies the copy. After an error, a new Plan and Run with the saved state go on.
// The error is client.ErrTableReplaced if the name has passed to another table since the plan, on either side.
func (c *Copy) Run(ctx context.Context, t Table) (Result, error) {
	if err := c.checkPlanned(ctx, t); err != nil {
		return Result{}, err
	}
	if t.Action == Compare {
		c.announce("comparing table %q, which an earlier run copied", t.Name)
		result, err := c.verify(ctx, t)
		result.Notes = t.Notes()
		return result, err
	}
	if t.Action != Resume {
		if err := c.create(ctx, t); err != nil {
			return Result{}, err
		}
	}
	p := c.State[t.Name]
	if p == nil {
		return Result{}, refusal(fmt.Sprintf("table %q is not part of this copy's plan", t.Name), "")
	}
	if err := c.To.WaitReady(ctx, t.Name); err != nil {
		return Result{}, err
	}
	c.announce("copying table %q", t.Name)
	if err := c.copyRecords(ctx, t.Name, p); err != nil {
		return Result{}, errors.Join(err, c.save())
	}
	c.announce("comparing table %q", t.Name)
	result, err := c.verify(ctx, t)
	if p.Differs = errors.Is(err, ErrDiffers); err == nil {
		result.Notes, err = c.finishSettings(ctx, t, p.Largest)
	}
	p.Done = err == nil
	return result, errors.Join(err, c.save())
}

// checkPlanned fails unless the name still belongs to the planned source, and to the copy that an earlier run has begun.
func (c *Copy) checkPlanned(ctx context.Context, t Table) error {
	if err := checkIdentity(ctx, c.From, t.Name, identityOf(t.Source)); err != nil {
		return fmt.Errorf("source cluster: %w", err)
	}
	if p := c.State[t.Name]; p != nil && (t.Action == Resume || t.Action == Compare) {
		return checkIdentity(ctx, c.To, t.Name, p.Target)
	}
	return nil
}

func checkIdentity(ctx context.Context, a *admin.Admin, name string, want identity) error {
	now, err := a.GetTable(ctx, name)
	if err == nil && identityOf(now) != want {
		return &admin.Error{Op: "get-table", Target: name, Kind: client.ErrTableNotFound, Cause: client.ErrTableReplaced,
			Hint: "its name has been given to another table since the copy was planned"}
	}
	return err
}

// create makes the table in the target, and notes where its scans begin. If the process ends before
// that is saved, the table is still empty, and the next run replaces it.
func (c *Copy) create(ctx context.Context, t Table) error {
	scanners, err := c.From.Client().Table(t.Name).UnorderedScanners(ctx, scanParts, client.ScanOptions{Expiry: true})
	if err != nil {
		return err
	}
	p := &Progress{Source: identityOf(t.Source)}
	for _, s := range scanners {
		p.Cursors = append(p.Cursors, s.Cursor())
	}
	if t.Action == Replace {
		if err := c.drop(ctx, t); err != nil {
			return err
		}
	}
	_, err = c.To.CreateTable(ctx, t.Name, admin.CreateOptions{
		Partitions: t.Partitions, Replicas: t.Replicas, Envs: maps.Clone(whileCopying), FailIfExists: true,
	})
	if err != nil {
		return err
	}
	created, err := c.To.GetTable(ctx, t.Name)
	if err != nil {
		return err
	}
	p.Target = identityOf(created)
	if c.State == nil {
		c.State = State{}
	}
	c.State[t.Name] = p
	return c.save()
}

// drop looks at the table again, since hours may have passed since the plan. A dropped table can be recalled.
func (c *Copy) drop(ctx context.Context, t Table) error {
	now, err := c.To.GetTable(ctx, t.Name)
	if err != nil {
		return err
	}
	if action, err := c.actionFor(ctx, t.Source, &now); err != nil || action != Replace {
		if errors.Is(err, client.ErrInvalidArgument) { // its kind would say that nothing was changed
			err = errors.New(err.Error())
		}
		return errors.Join(err, fmt.Errorf("table %q in the target cluster has changed since the copy started", t.Name))
	}
	return c.To.DropTable(ctx, t.Name, admin.DropOptions{ID: now.ID})
}

// scanParts bounds the scans into which a table is divided. It is independent of Lanes, which may change between runs.
const scanParts = 32

func (c *Copy) announce(format, table string) {
	if c.Began != nil {
		c.Began(fmt.Sprintf(format, table))
	}
}

func (c *Copy) save() error {
	if c.Save == nil {
		return nil
	}
	return c.Save(c.State)
}
