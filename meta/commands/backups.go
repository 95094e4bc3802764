package commands

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// amount parses an argument of the form "name=N", where 1 <= N <= most. It returns 0 for "name=-", which stands
// for an omitted value.
func amount(text, name string, most int64) (int64, error) {
	value, named := strings.CutPrefix(text, name+"=")
	if named && value == "-" {
		return 0, nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if !named || err != nil || n < 1 || n > most {
		return 0, fault.Errorf(fault.Invalid, "%q is not %s=N, with N from 1 to %d", text, name, most)
	}
	return n, nil
}

func createBackup(ctx context.Context, r request) (string, error) {
	every, err := amount(r.args[2], "every", api.MostEvery)
	keep, err2 := amount(r.args[3], "keep", math.MaxInt32)
	if err := errors.Join(err, err2); err != nil {
		return "", err
	}
	return r.CreateBackup(ctx, r.state, plan.Plan{Name: r.args[0], To: r.args[1], Every: every, Keep: int(keep), Tables: r.args[metacmd.BackupCreate.Min:]})
}

func backupPlans(_ context.Context, r request) ([]plan.Status, error) { return r.Plans(r.state) }

func cancelBackup(ctx context.Context, r request) (string, error) {
	return fmt.Sprintf("plan %q is cancelled; its backups are kept", r.args[0]), r.CancelPlan(ctx, r.state, r.args[0])
}

func listBackups(ctx context.Context, r request) ([]plan.Summary, error) {
	return r.ListBackups(ctx, r.args[0])
}

func describePlace(ctx context.Context, r request) (plan.Place, error) {
	return r.DescribePlace(ctx, r.args[0])
}

func unprotected(ctx context.Context, r request) ([]plan.Unprotected, error) {
	return r.Backups.Unprotected(ctx), nil
}

func coverage(ctx context.Context, r request) (plan.Coverage, error) {
	return r.Backups.Coverage(ctx), nil
}

// prepareRestore parses the arguments of backup.restore and backup.check, and validates the restore's source.
func prepareRestore(ctx context.Context, r request) (_ *api.Restore, replicas int32, _ error) {
	until, err := amount(r.args[4], "until", math.MaxInt64)
	count, err2 := amount(r.args[5], "replicas", catalog.MaxReplicas)
	if err := errors.Join(err, err2); err != nil {
		return nil, 0, err
	}
	restore, err := r.PrepareRestore(ctx, r.state, setting.Source{URL: r.args[0], Backup: r.args[1], Table: r.args[2], UntilMS: uint64(until)}, r.args[3])
	if err == nil && len(r.args) > 6 {
		err = changeExpiries(r, restore, r.args[6])
	}
	return restore, int32(count), err
}

func changeExpiries(r request, restore *api.Restore, option string) error {
	if option == "clear_ttl" {
		return restore.ChangeExpiries(0)
	}
	seconds, err := amount(option, "extend_ttl", math.MaxUint32)
	if err != nil || seconds == 0 {
		return err
	}
	return restore.ChangeExpiries(uint32(seconds))
}

// restoreTable starts a restore and returns the id of the new table.
func restoreTable(ctx context.Context, r request) (int32, error) {
	restore, replicas, err := prepareRestore(ctx, r)
	if err != nil {
		return 0, err
	}
	return r.StartRestore(ctx, restore, replicas)
}

func checkRestore(ctx context.Context, r request) (plan.Preview, error) {
	restore, replicas, err := prepareRestore(ctx, r)
	if err != nil {
		return plan.Preview{}, err
	}
	return r.PreviewRestore(ctx, r.state, restore, replicas)
}

func scanArchive(ctx context.Context, r request) (plan.Reach, error) {
	until, err := amount(r.args[3], "until", math.MaxInt64)
	if err != nil {
		return plan.Reach{}, err
	}
	return r.ScanArchive(ctx, setting.Source{URL: r.args[0], Backup: r.args[1], Table: r.args[2], UntilMS: uint64(until)})
}

func restoreUsers(ctx context.Context, r request) (plan.Users, error) {
	if r.args[2] != "look" && r.args[2] != "add" {
		return plan.Users{}, errArguments
	}
	return r.RestoreUsers(ctx, r.state, r.args[0], r.args[1], r.args[2] == "add")
}

func restores(_ context.Context, r request) ([]plan.Restore, error) { return r.Restores(r.state), nil }

func abandonRestore(ctx context.Context, r request) (string, error) {
	return fmt.Sprintf("the restore of table %q is abandoned", r.args[0]), r.AbandonRestore(ctx, r.state, r.args[0])
}

// startLoad starts a bulk load. Unlike Pegasus's own call, it accepts files that were generated for a
// different table id or partition count, as happens in a migration from another cluster.
func startLoad(ctx context.Context, r request) (string, error) {
	var q setting.BulkLoad
	if len(r.args) != 2 || json.Unmarshal([]byte(r.args[1]), &q) != nil || q.DataVersion < 0 || q.DataVersion > 1 {
		return "",
			fault.Errorf(fault.Invalid, "expected a table name and a JSON object with url and a data_version of 0 or 1")
	}
	t, err := api.LoadTable(r.state, r.args[0])
	if err != nil {
		return "", withStatus(err)
	}
	l := setting.BulkLoad{URL: q.URL, DataVersion: q.DataVersion}
	if _, err := r.OpenLoad(ctx, t, l); err != nil {
		return "", withStatus(err)
	}
	return "OK", r.BeginLoad(ctx, t, l)
}

func listLoads(ctx context.Context, r request) ([]ops.TableLoad, error) {
	return r.Loads(ctx, r.state), nil
}
