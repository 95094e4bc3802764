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

// The servers make backups; a client only registers a named plan with the meta servers and polls it. A
// single backup is a plan without an interval. The URL of a store is resolved by the servers, with their
// credentials and their backup.dir.

// DefaultPlan is the name of the plan of backups that were given none.
const DefaultPlan = "once"

type (
	// BackupPlan is a plan with the backup that is running, if any, and the result of the last one.
	BackupPlan = plan.Status
	// BackupResult is how a backup has ended.
	BackupResult = plan.Result
	// Backup describes a backup in a store.
	Backup = plan.Summary
	// RestoreProgress is how far the restore of a table is.
	RestoreProgress = plan.Restore
)

// BackupOptions describe a plan of backups.
type BackupOptions struct {
	To     string        // the URL of the store, such as file:nightly or s3://bucket/arion
	Plan   string        // the default is DefaultPlan; an idle plan of this name is replaced
	Tables []string      // none means all tables, with users and roles
	Every  time.Duration // 0 for a single backup, and otherwise at least a minute
	Keep   int           // the newest backups of the plan that stay; 0 keeps all
}

// StartBackup registers a plan, and returns the id of its first backup, which begins at once.
func (a *Admin) StartBackup(ctx context.Context, o BackupOptions) (id string, err error) {
	if o.Every != 0 && o.Every < time.Minute {
		return "", misuse(fmt.Sprintf("the backup interval must be at least one minute (got %v)", o.Every), "")
	}
	args := []string{cmp.Or(o.Plan, DefaultPlan), o.To, orDash("every", int64(o.Every.Seconds())), orDash("keep", o.Keep)}
	id, err = Call(ctx, a, metacmd.BackupCreate, append(args, o.Tables...)...)
	return id, blameURL(err, o.To)
}

// blameURL makes a refusal one of an invalid argument if store cannot be the URL of a store. The servers
// do not tell such a URL from a store that fails.
func blameURL(err error, store string) error {
	if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Is(client.ErrServer) {
		if u, malformed := url.Parse(store); malformed != nil || u.Scheme != "file" && u.Scheme != "s3" {
			refusal.Code = fault.Invalid
		}
	}
	return err
}

// orDash formats a name=value argument of a text command, writing zero as "-" for unset.
func orDash[T int | int64](name string, n T) string {
	if n == 0 {
		return name + "=-"
	}
	return fmt.Sprintf("%s=%d", name, n)
}

// WaitBackup waits for the backup that StartBackup has begun for a plan. It succeeds only if that very
// backup has succeeded. The error is ErrNoJob if it is neither running nor the last of the plan.
func (a *Admin) WaitBackup(ctx context.Context, planName, id string) (BackupResult, error) {
	planName = cmp.Or(planName, DefaultPlan)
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

// lastBackup returns the result of a plan's last backup, or an error if that failed. The error is
// errNoBackup if the plan is gone, has no result, or id is given and the result has another.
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

// BackupPlans lists the plans. CancelJob ends one.
func (a *Admin) BackupPlans(ctx context.Context) ([]BackupPlan, error) {
	return Call(ctx, a, metacmd.BackupPlans)
}

// Backups lists the backups in a store, the oldest first.
func (a *Admin) Backups(ctx context.Context, url string) ([]Backup, error) {
	all, err := Call(ctx, a, metacmd.BackupList, url)
	return all, blameURL(err, url)
}

// Restores lists the tables that are being restored.
func (a *Admin) Restores(ctx context.Context) ([]RestoreProgress, error) {
	return Call(ctx, a, metacmd.BackupRestores)
}

// unprotected returns the tables whose archives are not known to be sound. If the meta leader does not
// answer, that is true of every table with an archive.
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

// readsStore reports whether the leader answers a command from a backup store. That may take seconds, and
// asking another meta server would only make it start again.
func readsStore(command string) bool {
	return slices.Contains([]string{metacmd.BackupList.Name, metacmd.BackupCheck.Name, metacmd.BackupScan.Name, metacmd.BackupRestore.Name, metacmd.BackupUnprotected.Name}, command)
}
