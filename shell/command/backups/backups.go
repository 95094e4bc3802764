package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/admin/verify"
	"github.com/arionkv/arion/internal/duration"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// BackupVerbs returns the commands that back up tables to storage that all servers can access, and that
// restore them.
func BackupVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "backup create <to> [table...]", Short: "back up some or all tables, once or on a schedule",
			Example: "backup create file:nightly temp --dry-run\nbackup create all --to file:nightly --dry-run\nbackup create s3://bucket/arion --every 24h --keep 7 --name nightly --dry-run",
			Min:     1, Max: cli.Unlimited, Flags: backupFlags, Run: runBackup, Changes: true, Related: []string{"backup plans", "backup restore", "job list"},
		}, {
			Use: "backup plans", Short: "list the backup plans and the result of each plan's last backup",
			Example: "backup plans\nbackup plans -o json",
			Run:     cli.Inspect(runBackupPlans),
		}, {
			Use: "backup cancel <plan>", Short: "cancel a backup plan and its running backup; completed backups are kept",
			Example: "backup cancel nightly --dry-run\nbackup cancel once --dry-run",
			Min:     1, Max: 1, Run: runCancelBackup, Changes: true,
		}, {
			Use: "backup list <from>", Short: "list the backups in a location",
			Example: "backup list file:nightly\nbackup list file:nightly -o json",
			Min:     1, Max: 1, Run: cli.Inspect(runListBackups), Related: []string{"backup restore", "backup verify"},
		}, {
			Use: "backup restore <from> <table|all>", Short: "create new tables from a backup",
			Example: "backup restore file:nightly temp --as temp2 --dry-run\nbackup restore file:nightly all --dry-run",
			Min:     2, Max: 2, Flags: restoreFlags, Run: runRestore, Copies: true, Changes: true,
			Related: []string{"backup list", "job list"},
		}, {
			Use:     "backup verify <from>",
			Short:   "read an entire backup and report any corruption; the location must be accessible from this machine",
			Example: "backup verify file:///srv/backups/nightly\nbackup verify s3://bucket/arion --backup 20261217-030000",
			Min:     1, Max: 1, Flags: verifyFlags, Run: runVerify,
		},
	}
}

func backupFlags(f *pflag.FlagSet) {
	f.String("to", "", "location of the backup; the arguments are then table names, or the word all")
	f.String("name", "", "name of the plan to create or replace; default: once, unless a recurring plan has that name")
	f.String("every", "", "repeat the backup at this interval, such as 24h")
	f.Int("keep", 0, "number of the plan's most recent backups to keep of each table; 0 keeps all")
	f.BoolP("wait", "w", false, "wait until the backup is complete, and show its progress")
}

func restoreFlags(f *pflag.FlagSet) {
	f.String("backup", "", "id of the backup; default: the newest backup that contains the table")
	f.String("as", "", "name of the new table; default: its name in the backup")
	f.String("until", "",
		"replay archived changes up to this point: a time such as 2026-12-17T15:04:05Z, an age such as 5m, or latest")
	f.String("extend_ttl", "",
		"postpone the expiry of the records that were visible at the restored time by this duration, such as 30d")
	f.Bool("clear_ttl", false, "make the records that were visible at the restored time permanent")
	f.IntP("replica_count", "r", 0, "number of replicas; 0 uses the number in the backup")
	f.Bool("users", false, "when restoring all tables, also restore the users and roles that do not already exist")
	f.BoolP("wait", "w", false, "wait until the restored tables are available, and show progress")
}

func verifyFlags(f *pflag.FlagSet) {
	f.String("backup", "", "id of the backup; default: the newest")
	f.String("key_file", "", "the servers' backup.key_file, if backups are encrypted")
}

// runBackup registers a backup plan. If no tables are named, all tables are backed up. With --wait, the
// command succeeds only if the specific backup that it started succeeds.
func runBackup(ctx context.Context, c *cli.Run) error {
	if err := c.RefuseEmpty("to", "name", "every"); err != nil {
		return err
	}
	every := time.Duration(0)
	if text := c.FlagText("every"); text != "" {
		var err error
		every, err = duration.Parse(text)
		if err != nil || every < time.Minute {
			return cli.Usagef("--every " + cli.Quoted(text) + " is not an interval of at least one minute, such as 24h")
		}
	}
	to, tables := c.Text(0), c.Texts(1)
	if c.Flags.Changed("to") {
		to, tables = c.FlagText("to"), c.Texts(0)
	}
	named := len(tables) > 0
	switch tables = strings.FieldsFunc(strings.Join(tables, ","), func(r rune) bool { return r == ',' }); {
	case named && len(tables) == 0:
		return cli.Usagef("the list of tables is empty; name at least one table, or use all")
	case slices.Equal(tables, []string{"all"}):
		tables = nil
	}
	o := admin.BackupOptions{To: to, Plan: c.FlagText("name"), Tables: tables, Every: every, Keep: c.FlagInt("keep")}
	p := cli.Plan{Act: fmt.Sprintf("copy %s to %s", cmp.Or(strings.Join(tables, ", "), "all tables"), to),
		Unchecked: "whether the servers can write to the location"}
	p.Check = func(ctx context.Context, a *admin.Admin, _ *cli.Plan) error {
		for _, table := range tables {
			// A backup needs no right to list its tables.
			if _, err := a.GetTable(ctx, table); err != nil && !errors.Is(err, client.ErrDenied) {
				return err
			}
		}
		_, err := a.PlanName(ctx, o)
		return err
	}
	if o.Keep > 0 {
		p.Act += fmt.Sprintf(", and delete all but the plan's newest %d backups of each table in that location", o.Keep)
	}
	return c.ChangeFor(ctx, cli.JobWait, p.Fixed, func(ctx context.Context, a *admin.Admin) error {
		name, err := a.PlanName(ctx, o)
		if err != nil {
			return err
		}
		o.Plan = name
		id, err := a.StartBackup(ctx, o)
		if err != nil {
			return err
		}
		fields := []render.Field{{Name: "backup", Value: id}, {Name: "plan", Value: name}}
		if !c.FlagOn("wait") {
			return c.Done(render.Summary{Text: "backup " + id + " is in progress; run job wait backup:" + name +
				" to wait for it", Fields: fields})
		}
		made, err := a.WaitBackup(ctx, name, id)
		if err != nil {
			return err
		}
		text := fmt.Sprintf("backup %s is complete: %d bytes, %d of them sent", id, made.Bytes, made.Sent)
		if made.Sent > made.Bytes {
			text = fmt.Sprintf(
				"backup %s is complete: %d bytes; %d bytes were transferred, because some data was sent more than once", id,
				made.Bytes, made.Sent)
		}
		if made.Warning != "" {
			text = fmt.Sprintf("backup %s contains all its tables (%d bytes), but %s", id, made.Bytes,
				warn.BackupFlawed.New(made.Warning))
			fields = append(fields, render.Field{Name: "warning", Value: made.Warning},
				render.Field{Name: "warning_code", Value: warn.BackupFlawed.Name})
		}
		return c.Done(render.Summary{Text: text,
			Fields: append(fields, render.Field{Name: "bytes", Value: made.Bytes}, render.Field{Name: "sent", Value: made.Sent})})
	})
}

// runBackupPlans prints one row per backup plan. If a backup is running, the "state" column shows it, even if
// the previous backup failed. The columns "last", "ended" and "bytes" always describe the most recently finished
// backup.
func runBackupPlans(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	plans, err := a.BackupPlans(ctx)
	if err != nil {
		return err
	}
	c.Columns("plan", "to", "tables", "every", "keep", "state", "last", "ended", "bytes")
	for _, p := range plans {
		tables, every, state := cmp.Or(strings.Join(p.Tables, ","), "all"), any(nil), c.ForPeople("waiting", "waits")
		if p.Every > 0 {
			every = strings.Replace((time.Duration(p.Every) * time.Second).String(), "h0m0s", "h", 1)
		}
		switch {
		case p.Run != "":
			state = c.ForPeople("making ", "makes ") + p.Run
		case p.Last.Error != "":
			state = "failed: " + p.Last.Error
		case p.Every == 0:
			state = "done"
		}
		ended := any(nil)
		if p.Last.UnixSec > 0 {
			ended = time.Unix(p.Last.UnixSec, 0).UTC().Format(time.RFC3339)
		}
		c.Row(p.Name, p.To, tables, every, p.Keep, state, cli.OrNil(p.Last.ID), ended, p.Last.Bytes)
	}
	return c.Done(render.Summary{})
}

func runCancelBackup(ctx context.Context, c *cli.Run) error {
	p := cli.Plan{Act: "cancel the backup plan " + cli.Quoted(c.Text(0))}
	return c.Change(ctx, p.Fixed, func(ctx context.Context, a *admin.Admin) error {
		return c.Message(a.CancelJob(ctx, admin.JobBackup, c.Text(0)))
	})
}

func runListBackups(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	all, err := a.Backups(ctx, c.Text(0))
	if err != nil {
		return err
	}
	c.Columns("backup", "plan", "tables", "bytes", "trouble")
	for _, b := range all {
		var tables []string
		for _, t := range b.Tables {
			tables = append(tables, t.Name)
		}
		c.Row(b.ID, cli.OrNil(b.Plan), strings.Join(tables, ","), b.Bytes, cli.OrNil(b.Trouble))
	}
	if len(all) == 0 && c.Session.Printer.People() {
		c.Say("no backups found in %s; run backup plans to see the backup locations", c.Text(0))
	}
	return c.Done(render.Summary{})
}

// runVerify verifies a backup by reading it directly, without connecting to a cluster.
func runVerify(ctx context.Context, c *cli.Run) error {
	if err := c.RefuseEmpty("backup"); err != nil {
		return err
	}
	bar := c.Progress("bytes")
	r, err := verify.Backup(ctx, c.Text(0), verify.Options{
		ID: c.FlagText("backup"), KeyFile: c.FlagText("key_file"), Progress: func(read, total int64) { bar.Total = total; bar.Set(read) },
	})
	if bar.End(); err != nil {
		return err
	}
	return c.Done(render.Summary{Local: true, Text: fmt.Sprintf("backup %s is intact: %d bytes", r.ID, r.Bytes), Fields: []render.Field{{Name: "backup", Value: r.ID}, {Name: "bytes", Value: r.Bytes}}})
}
