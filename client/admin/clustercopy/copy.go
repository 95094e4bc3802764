// Package clustercopy copies tables into Arion from a running cluster that speaks the Pegasus protocol,
// including their partition counts, settings, records and expiry times. It only reads from the source.
//
// Plan decides what to do with each table before anything is changed. Run then handles one table at a time.
// It creates the table, copies its records (records.go) and compares the copy with the source (verify.go).
// Settings that would interfere with the copy are applied last (settings.go).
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
	"github.com/arionkv/arion/internal/hashexpiry"
	"github.com/arionkv/arion/kv/setting"
)

// Copy is a job that copies a cluster. Set From, To and any optional fields, then call Plan and Run.
type Copy struct {
	From, To *admin.Admin
	Only     []string // the tables to copy; empty means all
	Replicas int      // the replica count of the new tables; 0 means the same as in the source
	Lanes    int      // the number of concurrent scans; 0 means 8

	// State is the state that an earlier run saved, or the zero value for a new copy.
	State State
	// Save persists the state. It is called about once a second while records are being copied, and never
	// concurrently.
	Save func(State) error
	// Began is called at the start of each step, such as copying or comparing a table.
	Began func(step string)
	// Read is called with the number of source records in each batch that the current step has processed. It is
	// called concurrently, and may block to limit the rate.
	Read func(ctx context.Context, records int) error

	mu    sync.Mutex // guards State and saved while the scans are running
	saved time.Time
}

// State maps table names to their progress.
type State map[string]*Progress

// Progress is the state of the copy of one table. Source and Target are used to detect that a name now refers
// to a different table.
type Progress struct {
	Source identity `json:"source"`
	Target identity `json:"target"`
	// one for each scan while the copy is unfinished; empty for a finished scan
	Cursors []client.Cursor `json:"cursors,omitempty"`
	Largest int             `json:"largest"`           // the size of the largest value, in bytes
	Differs bool            `json:"differs,omitempty"` // the comparison failed, so the next run starts from scratch
	Done    bool            `json:"done,omitempty"`
}

// identity distinguishes a table from a later table with the same name, even in a cluster that was recreated
// and therefore reuses table IDs.
type identity struct {
	ID      int32 `json:"id"`
	Created int64 `json:"created"`
}

func identityOf(t admin.Table) identity { return identity{t.ID, t.Created.Unix()} }

// Result describes a table that was copied and verified.
type Result struct {
	Records int64
	// Expiring is the number of records that were copied but not compared, because they were about to expire.
	Expiring int64
	Notes    []string // human-readable descriptions of how the table differs from the source
}

// ErrDiffers means that the copy of a table does not match the source.
var ErrDiffers = admin.ErrTablesDiffer

// Run copies one table and verifies the copy. To resume after an error, call Plan and Run again with the
// saved state. Run fails with client.ErrTableReplaced if the table's name has been reassigned in either
// cluster since the plan was made.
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
	keepsHashes, err := c.keepsHashes(ctx, t.Name)
	if err != nil {
		return Result{}, err
	}
	c.announce("copying table %q", t.Name)
	if err := c.copyRecords(ctx, t.Name, p, keepsHashes); err != nil {
		return Result{}, errors.Join(err, c.save())
	}
	c.announce("comparing table %q", t.Name)
	result, err := c.verify(ctx, t)
	if p.Differs = errors.Is(err, ErrDiffers); err == nil {
		result.Notes, err = c.finishSettings(ctx, t, p.Largest)
	}
	if settings, _ := setting.Parse(t.Source.Envs); !keepsHashes && settings.Redis.Database != "" {
		result.Notes = append(result.Notes, fmt.Sprintf("the expiry of a Redis hash became the TTL of each of its "+
			"records, because a cluster is below release level %d", hashexpiry.Calls))
	}
	p.Done = err == nil
	return result, errors.Join(err, c.save())
}

// checkPlanned returns an error if the table's name in the source cluster no longer refers to the table that
// Plan found. If an earlier run started the copy, checkPlanned also verifies that the name in the target cluster
// still refers to the table that the earlier run created.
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
			Hint: "the table name was reassigned to a different table after the copy was planned"}
	}
	return err
}

// create creates the table in the target cluster, and records the starting positions of the scans. If the
// process exits before the state is saved, the table is still empty, and the next run replaces it.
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

// drop drops the existing target table. It first checks again that the table may be replaced, because hours
// may have passed since the plan was made. A dropped table can be recalled.
func (c *Copy) drop(ctx context.Context, t Table) error {
	now, err := c.To.GetTable(ctx, t.Name)
	if err != nil {
		return err
	}
	if action, err := c.actionFor(ctx, t.Source, &now); err != nil || action != Replace {
		if errors.Is(err, client.ErrInvalidArgument) { // drop the error's kind, which would imply that nothing was changed
			err = errors.New(err.Error())
		}
		return errors.Join(err, fmt.Errorf("table %q in the target cluster has changed since the copy started", t.Name))
	}
	return c.To.DropTable(ctx, t.Name, admin.DropOptions{ID: now.ID})
}

// scanParts is the maximum number of scans into which a table is divided. It is independent of Lanes, which
// may change between runs.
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
