package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

// Index defines a secondary index on a table of model records; see client.Query. Its fields are:
//
//	Name          string
//	Paths         []string // one to four field paths; a record without the first field is not indexed
//	SortKeyPrefix string   // index only the records whose sort keys have this prefix
type Index = setting.RecordIndex

// ErrIndexExists means that the table already has an index with that name but a different definition.
var ErrIndexExists = errors.New("index exists")

// Indexes lists the indexes of a table in order of creation.
func (a *Admin) Indexes(ctx context.Context, table string) ([]Index, error) {
	t, err := a.GetTable(ctx, table)
	if err != nil {
		return nil, err
	}
	return t.Indexes()
}

// Indexes lists the indexes that the table had when t was read. For an index that uses features of a later
// release, only the fields that this client supports are filled in.
func (t Table) Indexes() (declared []Index, _ error) {
	all, err := readIndexList(t.Envs[setting.RecordIndexesName])
	for _, x := range all {
		declared = append(declared, x.Index)
	}
	return declared, err
}

// CreateIndex calls StartIndex and then WaitIndex. It is idempotent, so a program can call it every time it
// starts.
func (a *Admin) CreateIndex(ctx context.Context, table string, x Index) error {
	if err := a.StartIndex(ctx, table, x); err != nil {
		return err
	}
	return afterJobStart(JobIndex, IndexJob(table, x.Name).Object, a.WaitIndex(ctx, table, x.Name))
}

// StartIndex creates an index, which the servers then build in the background while the table stays in use.
// It succeeds if an identical index already exists, and fails with ErrIndexExists if a different index has
// the same name.
func (a *Admin) StartIndex(ctx context.Context, table string, x Index) error {
	added, err := setting.ParseRecordIndex(x)
	if err != nil {
		return failure(client.ErrInvalidArgument, "%v", err)
	}
	return a.editIndexes(ctx, table, x.Name, func(all []listedIndex, i int) ([]listedIndex, error) {
		switch {
		case i < 0 && len(all) >= fieldindex.MaxPerTable:
			return nil, failure(client.ErrInvalidArgument,
				"a table can have at most %d indexes; remove one with index drop", fieldindex.MaxPerTable)
		case i < 0:
			return append(all, newListedIndex(added)), nil
		case all[i].parsed == nil:
			return nil, failure(ErrIndexExists,
				"index %s of %s already exists, with a definition that only a later release supports", x.Name, table)
		case all[i].parsed.Same(added):
			return all, nil
		}
		old := all[i].Index
		return nil, failure(ErrIndexExists,
			"index %s of %s already exists with the paths %s and the sort key prefix %q; drop it, or choose another name",
			x.Name, table, strings.Join(old.Paths, ", "), old.SortKeyPrefix)
	})
}

// WaitIndex waits until an index is ready to serve queries. Cancelling ctx stops the wait but not the build.
func (a *Admin) WaitIndex(ctx context.Context, table, name string) error {
	return a.WaitJob(ctx, JobIndex, IndexJob(table, name).Object)
}

// DropIndex removes an index, whether or not it has been fully built. It fails with client.ErrNoIndex if the
// index does not exist.
func (a *Admin) DropIndex(ctx context.Context, table, name string) error {
	return a.editIndexes(ctx, table, name, func(all []listedIndex, i int) ([]listedIndex, error) {
		if i < 0 {
			return nil, failure(client.ErrNoIndex, "table %s has no index %q", table, name)
		}
		return slices.Delete(all, i, i+1), nil
	})
}

// editIndexes updates a table's list of indexes by compare-and-set, and retries if the list was changed
// concurrently. edit receives the list and the position of the named index, or -1 if it is not in the list.
func (a *Admin) editIndexes(ctx context.Context, table, name string,
	edit func(all []listedIndex, i int) ([]listedIndex, error),
) error {
	var refused error
	for tried := ""; ; {
		t, err := a.GetTable(ctx, table)
		if err != nil && IsUnknownOutcome(refused) {
			return refused
		}
		if err != nil {
			return err
		}
		before := t.Envs[setting.RecordIndexesName]
		if refused != nil && before == tried {
			return refused
		}
		all, err := readIndexList(before)
		unchanged := indexListText(all)
		if err == nil {
			all, err = edit(all, slices.IndexFunc(all, func(x listedIndex) bool { return x.Name == name }))
		}
		after := indexListText(all)
		if err != nil || after == unchanged {
			return err
		}
		if tried, refused = before, a.replaceEnvOf(ctx, &t, setting.RecordIndexesName, after); refused == nil {
			return nil
		}
	}
}

// IndexJob returns the Job that identifies the build of an index.
func IndexJob(table, name string) Job { return Job{Kind: JobIndex, Object: table + "/" + name} }

// awaitIndexes waits for a table's indexes to be rebuilt after a bulk load or a restore. For other kinds of
// job it does nothing.
func (a *Admin) awaitIndexes(ctx context.Context, kind, table string) error {
	if kind != JobBulkLoad && kind != JobRestore {
		return nil
	}
	var all []Index
	err := a.step(ctx, func(ctx context.Context) (err error) {
		all, err = a.Indexes(ctx, table)
		return err
	})
	for i := 0; err == nil && i < len(all); i++ {
		_, err = a.follow(ctx, JobIndex, IndexJob(table, all[i].Name).Object)
		if errors.Is(err, client.ErrNoIndex) { // the index was dropped in the meantime
			err = nil
		}
	}
	if errors.Is(err, client.ErrDenied) { // the job itself has succeeded
		a.say("the indexes of %s may not be ready yet: %v", table, err)
		return nil
	}
	return err
}

// indexJob returns the job that is building an index, or nil if the index is ready.
func (a *Admin) indexJob(ctx context.Context, object string) (*Job, error) {
	table, name, _ := strings.Cut(object, "/")
	if name == "" {
		return nil, misuse(fmt.Sprintf("invalid index name %q: expected TABLE/INDEX", object), "")
	}
	percent, err := toolapi.Of(a.c.Table(table)).IndexProgress(ctx, name)
	if errors.Is(err, client.ErrBusy) { // a busy server must not abort a wait
		return unknownIndexJob(object, err), nil
	}
	if errors.Is(err, client.ErrNoIndex) { // a replica server may not have received the new index yet
		if all, listErr := a.Indexes(ctx, table); listErr != nil || slices.ContainsFunc(all, func(x Index) bool { return x.Name == name }) {
			err = listErr
		}
	}
	if err != nil || percent == 100 {
		return nil, err
	}
	return &Job{Kind: JobIndex, Object: object, State: "building", Percent: percent}, nil
}

// indexProbes is the maximum number of indexes whose progress is queried concurrently.
const indexProbes = 16

// indexJobs returns jobs for the indexes of the given tables that are being built, or whose progress is
// unknown. It omits tables on which the caller lacks the necessary right, because that caller's job list
// would otherwise never become empty.
func (a *Admin) indexJobs(ctx context.Context, tables []Table) (jobs []Job) {
	var objects []string
	for i := range tables {
		all, _ := tables[i].Indexes() // the meta server has already validated the list
		for _, x := range all {
			objects = append(objects, IndexJob(tables[i].Name, x.Name).Object)
		}
	}
	found := make([]*Job, len(objects))
	var probes errgroup.Group
	probes.SetLimit(indexProbes)
	for i, object := range objects {
		probes.Go(func() error { found[i] = a.probeIndex(ctx, object); return nil })
	}
	_ = probes.Wait() // the probes never return an error
	for _, j := range found {
		if j != nil {
			jobs = append(jobs, *j)
		}
	}
	return jobs
}

func (a *Admin) probeIndex(ctx context.Context, object string) *Job {
	ctx, cancel := context.WithTimeout(ctx, a.probeTimeout(ctx))
	defer cancel()
	j, err := a.indexJob(ctx, object)
	dropped := errors.Is(err, client.ErrNoIndex) || errors.Is(err, client.ErrTableNotFound)
	if err == nil || dropped || errors.Is(err, client.ErrDenied) {
		return j
	}
	return unknownIndexJob(object, err)
}

func unknownIndexJob(object string, err error) *Job {
	why := "a shard did not report its progress: " + err.Error()
	return &Job{Kind: JobIndex, Object: object, State: "unknown", Percent: ops.Unknown, Left: why}
}
