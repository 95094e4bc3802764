package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

// Index declares a secondary index of a table of model records; see client.Query. Its fields are:
//
//	Name          string
//	Paths         []string // one to four; a record that lacks the first is not in the index
//	SortKeyPrefix string   // confines the index to the records whose sort keys begin with it
type Index = setting.RecordIndex

// ErrIndexExists means that the table has an index of that name with another definition.
var ErrIndexExists = errors.New("index exists")

// Indexes lists the indexes of a table in the order of their creation. client.Table has IndexProgress and VerifyIndex.
func (a *Admin) Indexes(ctx context.Context, table string) ([]Index, error) {
	t, err := a.GetTable(ctx, table)
	if err != nil {
		return nil, err
	}
	return t.Indexes()
}

// Indexes lists the indexes that the table had when it was read. Of those that only a later release understands, it
// returns the fields that it knows.
func (t Table) Indexes() (declared []Index, _ error) {
	all, err := readIndexList(t.Envs[setting.RecordIndexesName])
	for _, x := range all {
		declared = append(declared, x.Index)
	}
	return declared, err
}

// CreateIndex is StartIndex followed by WaitIndex. A program can call it at every start.
func (a *Admin) CreateIndex(ctx context.Context, table string, x Index) error {
	if err := a.StartIndex(ctx, table, x); err != nil {
		return err
	}
	return afterJobStart(JobIndex, IndexJob(table, x.Name).Object, a.WaitIndex(ctx, table, x.Name))
}

// StartIndex declares an index, which the servers then build beside the table's traffic. It succeeds if the same index
// exists, and fails with ErrIndexExists if another has the name.
func (a *Admin) StartIndex(ctx context.Context, table string, x Index) error {
	added, err := setting.ParseRecordIndex(x)
	if err != nil {
		return failure(client.ErrInvalidArgument, "%v", err)
	}
	err = a.editIndexes(ctx, table, x.Name, func(all []listedIndex, i int) ([]listedIndex, error) {
		switch {
		case i < 0 && len(all) >= fieldindex.MaxPerTable:
			return nil, failure(client.ErrInvalidArgument, "a table can have at most %d indexes", fieldindex.MaxPerTable)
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
	needed := expr.LevelOf(added.Fields.Paths)
	if errors.Is(err, client.ErrInvalidArgument) && release.Arrays.In(needed) && a.isBelowLevel(ctx, table, needed) {
		// An older meta server calls such paths malformed.
		return failure(client.ErrNotSupported,
			"an index with [*], size or nocase needs release level %d: upgrade all servers, then run cluster finalize", needed)
	}
	return err
}

// isBelowLevel reports whether the cluster is known to be below a release level. It takes only a right on the table.
func (a *Admin) isBelowLevel(ctx context.Context, table string, level int32) bool {
	routing, err := a.c.QueryRouting(ctx, table)
	return err == nil && routing.ReleaseLevel != nil && *routing.ReleaseLevel < level
}

// WaitIndex waits until an index answers queries. Cancelling ctx stops the waiting but not the build.
func (a *Admin) WaitIndex(ctx context.Context, table, name string) error {
	return a.WaitJob(ctx, JobIndex, IndexJob(table, name).Object)
}

// DropIndex removes an index, built or not. It fails with client.ErrNoIndex if there is none.
func (a *Admin) DropIndex(ctx context.Context, table, name string) error {
	return a.editIndexes(ctx, table, name, func(all []listedIndex, i int) ([]listedIndex, error) {
		if i < 0 {
			return nil, failure(client.ErrNoIndex, "table %s has no index %q", table, name)
		}
		return slices.Delete(all, i, i+1), nil
	})
}

// editIndexes changes the list by compare-and-set, and tries again if somebody else has changed it. edit is told the place
// of the named index, or -1.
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

// IndexJob names the build of an index.
func IndexJob(table, name string) Job { return Job{Kind: JobIndex, Object: table + "/" + name} }

// awaitIndexes waits for the indexes that a table builds again after a job of that kind.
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
		if errors.Is(err, client.ErrNoIndex) { // dropped meanwhile
			err = nil
		}
	}
	if errors.Is(err, client.ErrDenied) { // the job itself has succeeded
		a.say("the indexes of %s may not be ready yet: %v", table, err)
		return nil
	}
	return err
}

// indexJob returns the build of an index, or nil if the index is ready.
func (a *Admin) indexJob(ctx context.Context, object string) (*Job, error) {
	table, name, _ := strings.Cut(object, "/")
	if name == "" {
		return nil, misuse(fmt.Sprintf("invalid index name %q: expected TABLE/INDEX", object), "")
	}
	percent, err := a.c.Table(table).IndexProgress(ctx, name)
	if errors.Is(err, client.ErrBusy) { // which must not end a wait
		return unknownIndexJob(object, err), nil
	}
	if errors.Is(err, client.ErrNoIndex) { // a server may not have heard of it yet
		if all, listErr := a.Indexes(ctx, table); listErr != nil || slices.ContainsFunc(all, func(x Index) bool { return x.Name == name }) {
			err = listErr
		}
	}
	if err != nil || percent == 100 {
		return nil, err
	}
	return &Job{Kind: JobIndex, Object: object, State: "building", Percent: percent}, nil
}

// indexProbes bounds the indexes whose shards are asked at once.
const indexProbes = 16

// indexJobs returns the indexes of some tables that are being built, and those of which a shard does not say. It leaves out
// the tables that the caller may not list, or such a caller's list would never become empty.
func (a *Admin) indexJobs(ctx context.Context, tables []Table) (jobs []Job) {
	var objects []string
	for i := range tables {
		all, _ := tables[i].Indexes() // the meta server has checked it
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
	_ = probes.Wait() // none fails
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
