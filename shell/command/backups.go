package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/backup"
	backups "github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/render"
)

// The servers make backups; the shell only registers a named plan with the meta servers and polls
// it. A single backup is a plan without an interval, called "once" by default. A plan shows the
// backup that is running and the result of the last one.
//
// The URL of a store is resolved by the servers, with their credentials and their backup.dir. The
// exception is backup verify.

// backupVerbs copy tables into a store that all servers see, and bring them back.
func backupVerbs() []verb {
	return []verb{
		{
			use: "backup create <to> [table...]", short: "make a backup of tables, or of all, once or again and again",
			example: "backup create file:nightly temp --dry-run\nbackup create all --to file:nightly --dry-run\nbackup create s3://bucket/arion --every 24h --keep 7 --name nightly --dry-run",
			min:     1, max: unlimited, flags: backupFlags, run: runBackup, changes: true, related: []string{"backup plans", "backup restore", "job list"},
		}, {
			use: "backup plans", short: "list the backups that are made, with how the last one ended",
			example: "backup plans\nbackup plans -o json",
			run:     inspect(runBackupPlans),
		}, {
			use: "backup cancel <plan>", short: "end a plan of backups, with the one under way; what is made stays",
			example: "backup cancel nightly --dry-run\nbackup cancel once --dry-run",
			min:     1, max: 1, run: runCancelBackup, changes: true,
		}, {
			use: "backup list <from>", short: "list the backups in a store",
			example: "backup list file:nightly\nbackup list file:nightly -o json",
			min:     1, max: 1, run: inspect(runListBackups), related: []string{"backup restore", "backup verify"},
		}, {
			use: "backup restore <from> <table|all>", short: "make tables that begin with those of a backup",
			example: "backup restore file:nightly temp --as temp2 --dry-run\nbackup restore file:nightly all --dry-run",
			min:     2, max: 2, flags: restoreFlags, run: runRestore, changes: true, related: []string{"backup list", "job list"},
		}, {
			use: "backup verify <from>", short: "read a backup whole and say what is wrong with it; this program needs to see the store itself",
			example: "backup verify file:///srv/backups/nightly\nbackup verify s3://bucket/arion --backup 20261217-030000",
			min:     1, max: 1, flags: verifyFlags, run: runVerify,
		},
	}
}

// defaultPlan is the plan of backups that were given no --name.
const defaultPlan = "once"

// refuseEmpty refuses flags that were given without a value, as by a variable that is not set.
func (c *verbRun) refuseEmpty(flags ...string) error {
	for _, name := range flags {
		if c.flags.Changed(name) && c.flagText(name) == "" {
			return usagef("--" + name + " is empty: give it a value, or leave it out")
		}
	}
	return nil
}

func backupFlags(f *pflag.FlagSet) {
	f.String("to", "", "the place; with it all arguments are tables, or the word all")
	f.String("name", defaultPlan, "name of the plan")
	f.String("every", "", "make one again and again, such as every 24h")
	f.Int("keep", 0, "newest backups of the plan that stay; 0 = all")
	f.BoolP("wait", "w", false, "wait until it is whole, showing how far it is")
}

func restoreFlags(f *pflag.FlagSet) {
	f.String("backup", "", "which one; without, the newest that has the table")
	f.String("as", "", "name of the new table; without, that of the old one")
	f.String("until", "", "go on with archived changes up to this moment, such as 2026-12-17T15:04:05Z, or latest")
	f.IntP("replica_count", "r", 0, "replicas of its data; 0 = as before")
	f.Bool("users", false, "with all: users and roles as well, but for those whose names are taken")
	f.BoolP("wait", "w", false, "wait until it serves, showing how far it is")
}

func verifyFlags(f *pflag.FlagSet) {
	f.String("backup", "", "which one; without, the newest")
	f.String("key_file", "", "the servers' backup.key_file, if backups are encrypted")
}

// orDash formats a name=value argument of a text command, writing zero as "-" for unset.
func orDash[T int | int64](name string, n T) string {
	if n == 0 {
		return name + "=-"
	}
	return fmt.Sprintf("%s=%d", name, n)
}

// runBackup registers a plan. An empty list of tables means all of them. With --wait it succeeds
// only if the very backup that it started has succeeded.
func runBackup(ctx context.Context, c *verbRun) error {
	if err := c.refuseEmpty("to", "name", "every"); err != nil {
		return err
	}
	every := time.Duration(0)
	if text := c.flagText("every"); text != "" {
		var err error
		if every, err = time.ParseDuration(text); err != nil || every < time.Minute {
			return usagef("--every " + quoted(text) + " is no time of a minute or more, such as 24h")
		}
	}
	to, name, tables := c.text(0), c.flagText("name"), c.texts(1)
	if c.flags.Changed("to") {
		to, tables = c.flagText("to"), c.texts(0)
	}
	named := len(tables) > 0
	switch tables = strings.FieldsFunc(strings.Join(tables, ","), func(r rune) bool { return r == ',' }); {
	case named && len(tables) == 0:
		return usagef("the list of tables is empty: name some, or say all")
	case slices.Equal(tables, []string{"all"}):
		tables = nil
	}
	p := plan{act: fmt.Sprintf("copy %s to %s", cmp.Or(strings.Join(tables, ", "), "all tables"), to)}
	if keep := c.flagInt("keep"); keep > 0 {
		p.act += fmt.Sprintf(", and delete all but the newest %d backups of plan %s there, whatever tables they have", keep, quoted(name))
	}
	return c.changeFor(ctx, jobWait, p.fixed, func(ctx context.Context, a *admin.Admin) error {
		args := append([]string{name, to, orDash("every", int64(every.Seconds())), orDash("keep", c.flagInt("keep"))}, tables...)
		id, err := c.meta(ctx, "backup.create", args...)
		if err != nil {
			return err
		}
		fields := []render.Field{{Name: "backup", Value: id}, {Name: "plan", Value: name}}
		if !c.flagOn("wait") {
			return c.done(render.Summary{Text: "backup " + id + " is being made; job wait backup:" + name + " waits for it", Fields: fields})
		}
		if err := c.waitFor(ctx, a, "backup", name); err != nil {
			return err
		}
		made, err := c.lastBackup(ctx, a, name, id)
		if err != nil {
			return c.afterJobStart("backup", name, err)
		}
		return c.done(render.Summary{Text: fmt.Sprintf("backup %s is whole: %d bytes, %d of them sent", id, made.Bytes, made.Sent),
			Fields: append(fields, render.Field{Name: "bytes", Value: made.Bytes}, render.Field{Name: "sent", Value: made.Sent})})
	})
}

// lastBackup returns the result of a plan's last backup, or an error if that failed. The error is
// errNoBackup if the plan is gone, has no result, or id is given and the result has another.
func (c *verbRun) lastBackup(ctx context.Context, a *admin.Admin, name, id string) (*backups.Result, error) {
	plans, err := c.session.cluster(a).BackupPlans(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(plans, func(p backups.Status) bool { return p.Name == name && (id == "" || p.Last.ID == id) })
	switch {
	case i < 0 || plans[i].Last.ID == "":
		return nil, errNoBackup
	case plans[i].Failed():
		return nil, errors.New("the backup failed: " + plans[i].Last.Error)
	}
	return &plans[i].Last, nil
}

// runBackupPlans shows one row for each plan. A running backup takes precedence over a failed one
// in the state, while last, ended and bytes always describe the backup that ended last.
func runBackupPlans(ctx context.Context, c *verbRun, a *admin.Admin) error {
	plans, err := c.session.cluster(a).BackupPlans(ctx)
	if err != nil {
		return err
	}
	c.columns("plan", "to", "tables", "every", "keep", "state", "last", "ended", "bytes")
	for _, p := range plans {
		tables, every, state := cmp.Or(strings.Join(p.Tables, ","), "all"), any(nil), "waits"
		if p.Every > 0 {
			every = strings.Replace((time.Duration(p.Every) * time.Second).String(), "h0m0s", "h", 1)
		}
		switch {
		case p.Run != "":
			state = "makes " + p.Run
		case p.Last.Error != "":
			state = "failed: " + p.Last.Error
		case p.Every == 0:
			state = "done"
		}
		ended := any(nil)
		if p.Last.UnixSec > 0 {
			ended = time.Unix(p.Last.UnixSec, 0).UTC().Format(time.RFC3339)
		}
		c.row(p.Name, p.To, tables, every, p.Keep, state, orNil(p.Last.ID), ended, p.Last.Bytes)
	}
	return c.done(render.Summary{})
}

func runCancelBackup(ctx context.Context, c *verbRun) error {
	p := plan{act: "make no more backups by plan " + quoted(c.text(0))}
	return c.change(ctx, p.fixed, c.tell("backup.cancel", c.text(0)))
}

func runListBackups(ctx context.Context, c *verbRun, a *admin.Admin) error {
	all, err := c.session.cluster(a).Backups(ctx, c.text(0))
	if err != nil {
		return err
	}
	c.columns("backup", "plan", "tables", "bytes", "trouble")
	for _, b := range all {
		var tables []string
		for _, t := range b.Tables {
			tables = append(tables, t.Name)
		}
		c.row(b.ID, orNil(b.Plan), strings.Join(tables, ","), b.Bytes, orNil(b.Trouble))
	}
	return c.done(render.Summary{})
}

// runVerify reads the backup directly from its store. It needs no cluster, but this process must
// have access to the store and to the encryption key.
func runVerify(ctx context.Context, c *verbRun) error {
	if err := c.refuseEmpty("backup"); err != nil {
		return err
	}
	key, err := store.ReadKey(c.flagText("key_file"))
	if err != nil {
		return err
	}
	from := c.text(0)
	if name, ok := strings.CutPrefix(from, "file:"); ok && !strings.HasPrefix(name, "/") {
		return usagef(from + " lies below backup.dir of the servers, and this program reads by itself: say file:///DIR/" + name + " with that directory")
	}
	at, err := store.Options{Dir: "/", Key: key}.Open(from)
	if err != nil {
		return err
	}
	id := c.flagText("backup")
	if id == "" {
		if id, err = backup.Latest(ctx, at); err != nil {
			return err
		}
	}
	m, err := backup.Read(ctx, at, id)
	if err != nil {
		return err
	}
	bar := c.progress("bytes")
	bar.total = m.Bytes()
	defer bar.end()
	read := int64(0)
	if err := m.Verify(ctx, at, key, func(n int64) { read += n; bar.set(read) }); err != nil {
		return err
	}
	bar.end()
	return c.done(render.Summary{Local: true, Text: fmt.Sprintf("backup %s is sound: %d bytes", id, read), Fields: []render.Field{{Name: "backup", Value: id}, {Name: "bytes", Value: read}}})
}
