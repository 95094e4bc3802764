package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/ops/metacmd"
)

// Backups are made by the servers. A client only registers a named plan with the meta servers and polls its
// status. A one-off backup is a plan without an interval. The servers resolve the URL of a store, using their
// own credentials and their backup.dir setting.

// DefaultPlan is the plan name that is used when none is given; see PlanName.
const DefaultPlan = "once"

type (
	// BackupPlan describes a backup plan, including its running backup, if any, and the result of its last
	// backup.
	BackupPlan = plan.Status
	// BackupResult is the outcome of a finished backup.
	BackupResult = plan.Result
	// Backup describes a backup in a store.
	Backup = plan.Summary
	// RestoreProgress is the progress of a table restore.
	RestoreProgress = plan.Restore
)

// BackupOptions describe a backup plan.
type BackupOptions struct {
	To     string        // the URL of the store, such as file:nightly or s3://bucket/arion
	Plan   string        // the plan's name, chosen by PlanName if empty; an idle plan with this name is replaced
	Tables []string      // if empty, all tables are backed up, along with users and roles
	Every  time.Duration // the interval, at least one minute; 0 for a one-off backup
	Keep   int           // the number of most recent backups to keep; 0 keeps all
}

// StartBackup registers a backup plan and returns the ID of its first backup, which starts immediately.
func (a *Admin) StartBackup(ctx context.Context, o BackupOptions) (id string, err error) {
	if o.Every != 0 && o.Every < time.Minute {
		return "", misuse(fmt.Sprintf("the backup interval must be at least one minute (got %v)", o.Every), "")
	}
	name, err := a.PlanName(ctx, o)
	if err != nil {
		return "", err
	}
	args := []string{name, o.To, orDash("every", int64(o.Every.Seconds())), orDash("keep", o.Keep)}
	id, err = Call(ctx, a, metacmd.BackupCreate, append(args, o.Tables...)...)
	return id, blameURL(err, o.To)
}

// blameURL reclassifies a server error as an invalid argument if store is not a valid store URL. The servers
// report an invalid URL in the same way as a failing store.
func blameURL(err error, store string) error {
	if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Is(client.ErrServer) {
		if u, malformed := url.Parse(store); malformed != nil || u.Scheme != "file" && u.Scheme != "s3" {
			refusal.Code = fault.Invalid
		}
	}
	return err
}

// orDash formats a name=value argument of a text command. If n is zero, the value is written as "-", which means
// that the argument is not set.
func orDash[T int | int64](name string, n T) string {
	if n == 0 {
		return name + "=-"
	}
	return fmt.Sprintf("%s=%d", name, n)
}

// WaitBackup waits for the backup that StartBackup started for a plan. It succeeds only if that particular
// backup succeeded. It fails with ErrNoJob if the backup is neither running nor the plan's most recent one.
func (a *Admin) WaitBackup(ctx context.Context, planName, id string) (BackupResult, error) {
	if planName == "" || planName == DefaultPlan { // StartBackup may have chosen another name
		planName = cmp.Or(plan.NameIn(id), DefaultPlan)
	}
	plans, err := a.BackupPlans(ctx)
	running := slices.ContainsFunc(plans, func(p BackupPlan) bool { return p.Name == planName && p.Run != "" && (id == "" || p.Run == id) })
	if running {
		_, err = a.follow(ctx, JobBackup, planName)
	}
	if err != nil {
		return BackupResult{}, afterJobStart(JobBackup, planName, err)
	}
	made, err := a.lastBackup(ctx, planName, id)
	if !running && errors.Is(err, errNoBackup) {
		return made, failure(ErrNoJob, "backup %q is not running, and is not the most recent backup of plan %q", id, planName)
	}
	return made, afterJobStart(JobBackup, planName, err)
}

var errNoBackup = failure(ErrJobFailed, "the backup was cancelled")

// lastBackup returns the result of the named plan's last backup, or an error if that backup failed. It returns
// errNoBackup if the plan no longer exists or has no result. If a backup ID is given, lastBackup also returns
// errNoBackup when the last backup has a different ID.
func (a *Admin) lastBackup(ctx context.Context, name, id string) (BackupResult, error) {
	plans, err := a.BackupPlans(ctx)
	switch i := slices.IndexFunc(plans, func(p BackupPlan) bool { return p.Name == name && (id == "" || p.Last.ID == id) }); {
	case i < 0 || plans[i].Last.ID == "":
		return BackupResult{}, cmp.Or(err, errNoBackup)
	case plans[i].Failed():
		return BackupResult{}, failure(ErrJobFailed, "the backup failed: %s", plans[i].Last.Error)
	default:
		return plans[i].Last, nil
	}
}

// BackupPlans lists the backup plans. Use CancelJob to cancel a plan.
func (a *Admin) BackupPlans(ctx context.Context) ([]BackupPlan, error) {
	return Call(ctx, a, metacmd.BackupPlans)
}

// Backups lists the backups in a store, oldest first.
func (a *Admin) Backups(ctx context.Context, url string) ([]Backup, error) {
	all, err := Call(ctx, a, metacmd.BackupList, url)
	return all, blameURL(err, url)
}

// Restores lists the tables that are being restored.
func (a *Admin) Restores(ctx context.Context) ([]RestoreProgress, error) {
	return Call(ctx, a, metacmd.BackupRestores)
}

// unprotected returns the tables whose archives are not known to be healthy. If the meta leader does not
// respond, it returns every table that has an archive.
func (a *Admin) unprotected(ctx context.Context, now *Snapshot) []plan.Unprotected {
	all, err := Call(ctx, a, metacmd.BackupUnprotected)
	if err == nil || errors.Is(err, client.ErrNotSupported) {
		return all
	}
	for _, t := range now.Tables {
		if t.Archive != "" {
			all = append(all, plan.Unprotected{Table: t.Name, Archive: t.Archive, Why: err.Error(), Unread: true})
		}
	}
	return all
}

// readsStore reports whether the meta leader must read a backup store to execute a command. Such a command
// may take seconds, and retrying it on another meta server would only restart it.
func readsStore(command string) bool {
	return slices.Contains([]string{
		metacmd.BackupList.Name, metacmd.BackupCheck.Name, metacmd.BackupScan.Name, metacmd.BackupRestore.Name,
		metacmd.BackupUnprotected.Name, metacmd.BackupCoverage.Name,
	}, command)
}
