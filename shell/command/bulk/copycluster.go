package bulk

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/admin/clustercopy"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/shell/render"
)

// CopyClusterVerbs returns the commands that copy another cluster.
func CopyClusterVerbs() []cli.Verb {
	return []cli.Verb{{
		Use:     "copy_cluster <source> [table...]",
		Short:   "copy all tables from a running Pegasus or older Arion cluster into this cluster, and verify them",
		Example: "copy_cluster 127.0.0.1:35601 --dry-run\ncopy_cluster 127.0.0.1:35601 users orders --rate 50000 --cursor_file /tmp/move.cursor",
		Min:     1, Max: cli.Unlimited, Flags: copyClusterFlags, Run: runCopyCluster,
		Copies: true, ShowsRows: func(c *cli.Run) bool { return !c.Flags.Changed("like") },
		Changes: true, Related: []string{"copy_data"},
	}}
}

func copyClusterFlags(f *pflag.FlagSet) {
	f.String("cursor_file", "copy_cluster.cursor",
		"file in which to save progress, so that the same command resumes after an interruption")
	f.IntP("replica_count", "r", 0, "number of replicas of the new tables; 0 uses the number in the source")
	f.IntP("lanes", "l", walk.CountLanes, "number of parts of a table to copy in parallel")
	f.Float64("rate", 0, "maximum records per second to read from the source; 0 = no limit")
}

// clusterCursor is the saved progress of copy_cluster. The cursor file is kept after a successful copy, so
// that repeating the command never overwrites data that clients have written since.
type clusterCursor struct {
	Format int               `json:"format"`
	Tables clustercopy.State `json:"tables"`
}

const clusterCursorFormat = 1

// clusterCopy holds the state of one run of copy_cluster.
type clusterCopy struct {
	*cli.Run
	job     clustercopy.Copy
	tables  []clustercopy.Table
	dropped []admin.Table
	bar     *cli.Progress
}

func runCopyCluster(ctx context.Context, c *cli.Run) error {
	path, cursor := c.FlagText("cursor_file"), clusterCursor{Format: clusterCursorFormat}
	if c.Session.Allow != nil {
		return cli.Usagef("copy_cluster needs a cursor file, but this session cannot access files")
	}
	if err := cli.ReadCursor(path, &cursor); err != nil {
		return err
	}
	if cursor.Format != clusterCursorFormat {
		return cli.Usagef(fmt.Sprintf("%s has format %d, which this release does not support; use a different cursor file",
			path, cursor.Format))
	}
	source, err := openSource(ctx, c)
	if err != nil {
		return err
	}
	defer source.Client().Close()
	r, pace := &clusterCopy{Run: c, bar: c.Progress("records")}, c.Pace()
	r.job = clustercopy.Copy{
		From: source, Only: c.Texts(1), Replicas: c.FlagInt("replica_count"), Lanes: max(1, c.FlagInt("lanes")), State: cursor.Tables,
		Save:  func(s clustercopy.State) error { return cli.WriteCursor(path, clusterCursor{clusterCursorFormat, s}) },
		Began: r.began,
		Read: func(ctx context.Context, n int) error {
			r.bar.Add(int64(n), 0)
			return cli.Sleep(ctx, pace.Wait(n))
		},
	}
	// Use the command's context, which has no deadline. Each call within the copy has its own timeout.
	return c.Change(ctx, r.look, func(context.Context, *admin.Admin) error { return r.copyAll(ctx) })
}

// openSource connects to the source cluster. If the source is a profile name, it uses the profile's
// certificate. If it is an address, it sends no credentials, because the session's credentials are meant for
// the target.
func openSource(ctx context.Context, c *cli.Run) (*admin.Admin, error) {
	metas, proof := strings.Split(c.Text(0), ","), cli.Proof{}
	if !strings.Contains(c.Text(0), ":") {
		p, err := c.SavedProfile(c.Text(0))
		if err != nil {
			return nil, err
		}
		metas, proof = p.Metas, cli.Proof{Cert: p.Cert, ClusterID: p.ClusterID}
	}
	conn, err := c.Session.Open(ctx, metas, proof)
	if err != nil {
		c.Say("cannot reach the source %s; check that it is running and that these are the addresses of its meta servers",
			c.Text(0))
		return nil, err
	}
	return admin.New(conn), nil
}

func (r *clusterCopy) look(ctx context.Context, target *admin.Admin) (p cli.Plan, err error) {
	r.job.To = target
	r.tables, r.dropped, err = r.job.Plan(ctx)
	var steps []string
	for _, t := range r.tables {
		steps = append(steps, fmt.Sprintf("%s %s (%s, %s)", t.Action, cli.Quoted(t.Name), plural.Count(t.Partitions, "partition"), plural.Count(t.Replicas, "replica")))
		steps = append(steps, t.Notes()...)
	}
	for _, t := range r.dropped {
		steps = append(steps, r.droppedNote(t))
	}
	return cli.Plan{Act: "copy the tables of " + r.Text(0), Radius: strings.Join(steps, "; ")}, err
}

func (r *clusterCopy) droppedNote(t admin.Table) string {
	return fmt.Sprintf("dropped table %s is not copied: to copy it, run recall %d on the source, then run "+
		"copy_cluster with the table's name", cli.Quoted(t.Name), t.ID)
}

func (r *clusterCopy) began(step string) {
	r.bar.End()
	r.Say("%s", step)
	r.bar = r.Progress("records")
}

// copyAll copies the tables one after another. It prints a row for each completed table, even if a later
// table fails.
func (r *clusterCopy) copyAll(ctx context.Context) error {
	r.Columns("table", "partitions", "replicas", "records", "state")
	var records int64
	notes, dropped := []string{}, []string{}
	for _, t := range r.tables {
		result, err := r.job.Run(ctx, t)
		r.bar.End()
		if err != nil {
			r.sayNotes(notes)
			return r.copyFailure(t, err)
		}
		state := "verified"
		if t.Action == clustercopy.Compare {
			state = "verified again"
		}
		if result.Expiring > 0 {
			result.Notes = append(result.Notes, plural.Count(result.Expiring, "record")+
				" copied but not verified, because they expire within about a minute")
		}
		for _, note := range result.Notes {
			notes = append(notes, "table "+cli.Quoted(t.Name)+": "+note)
		}
		records += result.Records
		r.Row(t.Name, t.Partitions, t.Replicas, result.Records, state)
	}
	for _, t := range r.dropped {
		notes, dropped = append(notes, r.droppedNote(t)), append(dropped, t.Name)
	}
	defer r.sayNotes(notes)
	return r.Done(render.Summary{
		Text:   fmt.Sprintf("All tables are copied and verified. Tables: %d. Records: %d.", len(r.tables), records),
		Fields: []render.Field{{Name: "copied", Value: records}, {Name: "dropped_tables", Value: dropped}, {Name: "notes", Value: notes}},
	})
}

func (r *clusterCopy) sayNotes(notes []string) {
	for _, note := range notes {
		r.warn("note: " + note)
	}
}

// warn prints text to standard error, even with --quiet.
func (r *clusterCopy) warn(text string) {
	_, _ = fmt.Fprintln(r.Session.Printer.Err, render.SafeText(text)) // there is nowhere to report a write error
}

func (r *clusterCopy) copyFailure(t clustercopy.Table, err error) error {
	if errors.Is(err, clustercopy.ErrDiffers) && t.Action == clustercopy.Compare {
		return fmt.Errorf("%w. An earlier run copied this table, so the source or the copy has been modified since. If "+
			"the source was modified, drop the table in this cluster and repeat the command. If clients already use the "+
			"copy, repeat the command with only the other tables listed after the source", err)
	}
	if errors.Is(err, clustercopy.ErrDiffers) {
		return fmt.Errorf(
			"%w. Stop all writes to both tables and repeat the command, which drops this copy and starts it again", err)
	}
	r.warn("table " + cli.Quoted(t.Name) +
		" and the tables after it are not complete; run the same command again to resume")
	return err
}
