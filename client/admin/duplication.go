package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

// Duplication is asynchronous replication to another cluster, performed by the shard leaders. A table's
// destinations are stored as a list in its setting duplicate.to, which the calls in this file update by
// compare-and-set.

// Destination describes where a table is duplicated to. Its Table field is the table's name in the
// destination cluster.
type Destination = setting.Duplication

// Duplication is one destination of a table, as read by PlanDuplication or FindDuplication. A call that
// modifies it fails with ErrState if the table's destinations have changed since it was read, and with
// client.ErrTableReplaced if the table's name now refers to a different table.
type Duplication struct {
	Table Table
	To    Destination

	others []Destination // the table's other destinations
	at     int           // the position of To in the table's list
	// planned is set by a successful PlanDuplication, and found by a successful FindDuplication.
	planned, found bool
}

// The "within" method looks up duplication d in the settings of table t, and returns the duplication's current
// state. It fails if the table does not have the duplication's destination.
func (d Duplication) within(t Table) (Duplication, error) {
	all, err := duplicationsOf(&t)
	i := slices.IndexFunc(all, func(to Destination) bool { return to.ID == d.To.ID })
	if i < 0 {
		return d, cmp.Or(err, errNoSuchDestination(t.Name))
	}
	return Duplication{Table: t, To: all[i]}, nil
}

func errNoSuchDestination(table string) error {
	return &Failure{Kind: client.ErrNotFound, What: fmt.Sprintf("table %q is not duplicated to that destination", table),
		Advice: "run dup ls to see its destinations"}
}

func sentToItself() error {
	return misuse("a table cannot be duplicated to itself",
		"specify another cluster with --to, or another table with --as")
}

// changeDuplication replaces the destination of d, which must come from FindDuplication, with the given
// destination. If none is given, it removes the destination of d.
func (a *Admin) changeDuplication(ctx context.Context, d Duplication, to ...Destination) error {
	if !d.found {
		return misuse("the duplication was not returned by FindDuplication", "")
	}
	return a.setDuplications(ctx, &d.Table, d.stored(to...))
}

// stored returns the list of destinations to store in the table's settings. In that list, the given destination
// replaces d.To. If no destination is given, d.To is omitted.
func (d Duplication) stored(to ...Destination) []Destination {
	return slices.Insert(slices.Clone(d.others), d.at, to...)
}

// duplicationsOf returns the destinations of t in a new slice. A list that cannot be parsed is an error
// rather than an empty result, because callers write the list back.
func duplicationsOf(t *Table) ([]Destination, error) {
	text := t.Envs[setting.DuplicateTo]
	if text == "" {
		return nil, nil
	}
	all, err := setting.ParseDuplications(text)
	if err != nil {
		return nil, failure(ErrState, "cannot parse %s of table %q: %v", setting.DuplicateTo, t.Name, err)
	}
	return all, nil
}

// setDuplications replaces the destinations of t by compare-and-set. It fails if they have changed since t
// was read, so that concurrent commands do not overwrite each other's changes.
func (a *Admin) setDuplications(ctx context.Context, t *Table, all []Destination) error {
	text := ""
	if len(all) > 0 {
		text = setting.DuplicationsText(all)
	}
	return a.replaceEnvOf(ctx, t, setting.DuplicateTo, text)
}

// checkRightToSet returns an error if the caller lacks the right to change a setting. It sends the change
// with a precondition that is never true. Nothing is changed, but the servers check rights before the
// precondition.
func (a *Admin) checkRightToSet(ctx context.Context, t *Table, key, value string) error {
	who, _ := a.WhoAmI(ctx) // if this fails, the actual change will report a missing right
	if !who.Checked || t.Envs[key] == value {
		return nil
	}
	const impossible = "only checking the rights"
	if err := a.replaceEnv(ctx, t.Name, &t.ID, key, impossible, value); errors.Is(err, client.ErrDenied) {
		return err
	}
	return nil
}

// PlanDuplication checks that a table can be duplicated to a destination, whose Metas field must be set. It
// makes no changes; pass the result to AddDuplication.
func (a *Admin) PlanDuplication(ctx context.Context, table string, to Destination) (d Duplication, err error) {
	if err := cmp.Or(checkMetas(to.Metas), checkCerts(to.Certs)); err != nil {
		return d, err
	}
	// The ID is random and never zero. A new ID makes the shards start with a full copy.
	to.ID, to.Table = rand.Uint64()|1, cmp.Or(to.Table, table)
	if d.Table, err = a.GetTable(ctx, table); err == nil {
		d.others, err = duplicationsOf(&d.Table)
	}
	d.To, d.at = to, len(d.others)
	v, _ := setting.Parse(d.Table.Envs) // only the model is needed here
	switch unsupported := to.Supports(v.Model); {
	case err != nil:
		return d, err
	case to.Table == table && sameServers(to.Metas, a.namedMetas(ctx)):
		return d, sentToItself()
	case indexOfDestination(a.withPresentMetas(ctx, d.others), to) >= 0:
		return d, misuse("the table is already duplicated to that destination", "run dup ls to see its progress")
	case to.PegasusID < 0 || to.PegasusID > math.MaxInt8 || to.NoCopy && !to.ToPegasus():
		return d, misuse("--pegasus_id must be between 1 and 127, and is required for --no_copy", "")
	case unsupported != nil:
		what, advice, _ := strings.Cut(unsupported.Error(), "; ")
		return d, misuse(what, advice)
	}
	if err := setting.CheckDuplications(d.stored(to)); err != nil {
		return d, misuse(err.Error(), "")
	}
	d.planned = true
	return d, nil
}

// checkMetas rejects an empty list of meta servers and malformed addresses.
func checkMetas(metas []string) error {
	if len(metas) == 0 {
		return misuse("no meta server of the other cluster was specified", "")
	}
	for _, addr := range metas {
		if _, port, err := net.SplitHostPort(addr); (err != nil || port == "") && !strings.HasPrefix(addr, client.Local) {
			return misuse(fmt.Sprintf("invalid address %q: expected a host and port such as 10.0.1.1:34601", addr), "")
		}
	}
	return nil
}

// checkCerts rejects a certificate directory name that the sending servers could not use.
func checkCerts(name string) error {
	if name != "" && !filepath.IsLocal(name) {
		return misuse("--certs must be the name of a directory under node.dir/certs on the servers, not a path", "")
	}
	return nil
}

// AddDuplication starts a duplication that PlanDuplication returned. It connects to the destination cluster with
// the given client options, creates the table in that cluster if necessary, and then adds the destination to the
// source table. If the last step fails, the empty table remains and is reused by the next attempt.
// It fails with ErrState if an earlier wipe or truncation of either table would delete or hide the other's records.
//
// For a duplication without an initial copy, AddDuplication waits until every shard is sending changes, because
// a write made before then might never reach the destination.
func (a *Admin) AddDuplication(ctx context.Context, d Duplication, there ...client.Option) error {
	if !d.planned {
		return misuse("the duplication was not returned by PlanDuplication", "")
	}
	if _, err := a.reread(ctx, &d.Table); err != nil {
		return err
	}
	if err := a.checkRightToSet(ctx, &d.Table, setting.DuplicateTo, setting.DuplicationsText(d.stored(d.To))); err != nil {
		return err
	}
	if err := a.prepareDestination(ctx, &d, there); err != nil {
		return err
	}
	if err := a.setDuplications(ctx, &d.Table, d.stored(d.To)); err != nil || !d.To.NoCopy {
		return err
	}
	if err := a.until(ctx, "waiting until all shards are sending", func(ctx context.Context) (bool, error) {
		reports, err := a.duplicationReports(ctx)
		sum := ops.SumDuplications(reports)[d.To.ID]
		return sum.Whole && sum.State == ops.DuplicationFollows, err
	}); err != nil {
		return &Failure{Kind: ErrNotSending, What: "the duplication was added, but not all shards are sending yet",
			Cause:  err,
			Advice: "run dup ls to see why; do not let clients write to this table until its state is 'follows'"}
	}
	return nil
}

// openOther connects to another cluster within the timeout of one step. The caller must close the result.
func (a *Admin) openOther(ctx context.Context, metas []string, options []client.Option) (other *Admin, err error) {
	err = a.step(ctx, func(ctx context.Context) error {
		if other, err = Open(ctx, metas, options...); err == nil {
			other.o.Timeout = a.o.Timeout
		}
		return err
	})
	return other, err
}

// prepareDestination creates or checks the destination table, and records its identity in d.
func (a *Admin) prepareDestination(ctx context.Context, d *Duplication, options []client.Option) error {
	other, err := a.openOther(ctx, d.To.Metas, options)
	if err != nil {
		return &Failure{Kind: client.ErrUnavailable, What: "the other cluster cannot be reached", Why: err.Error(),
			Cause: err, Advice: "check that a meta server is running at the address given with --to"}
	}
	defer other.c.Close()
	if d.To.ToPegasus() {
		_, err := other.c.Table(d.To.Table).Partitions(ctx)
		return err
	}
	created, err := a.ensureDestinationTable(ctx, *d, other)
	if err != nil {
		return err
	}
	d.To.Cluster = other.c.ClusterID()
	d.To.Into, err = tableNumber(ctx, other.c, d.To.Table)
	if err != nil || created {
		return err
	}
	return a.checkEarlierWipes(ctx, *d, other)
}

// ensureDestinationTable ensures that the destination cluster has a table with the same data model as the source
// table. If the table must be created, it gets the source table's settings, except for the settings that are
// specific to the source cluster. Its replica count is limited to the number of nodes in the destination
// cluster.
func (a *Admin) ensureDestinationTable(ctx context.Context, d Duplication, other *Admin) (created bool, _ error) {
	like := &d.Table
	there, err := other.GetTable(ctx, d.To.Table)
	switch {
	case err == nil && there.Model() != like.Model():
		return false, misuse("the destination table is for clients of a different protocol; see its "+setting.ModelName, "")
	case err == nil && there.ID == like.ID && sameServers(a.namedMetas(ctx), other.namedMetas(ctx)):
		return false, sentToItself() // through an address that PlanDuplication did not recognise as this cluster's
	case err == nil && olderThanRestored(&there, like):
		a.say("%s", laterWritesNote)
		return false, nil
	case !errors.Is(err, client.ErrTableNotFound):
		return false, err
	}
	envs := maps.Clone(like.Envs)
	for _, own := range []string{setting.DuplicateTo, setting.RestoredFrom, setting.ArchiveChanges, setting.DenyClients, setting.LeaderZones} {
		delete(envs, own)
	}
	delete(envs, setting.NamedAt)
	if err := other.checkLevelFor(ctx, envs); err != nil {
		return false, err
	}
	nodes, err := other.ListNodes(ctx)
	if err != nil {
		return false, err
	}
	_, err = other.CreateTable(ctx, d.To.Table, CreateOptions{Partitions: like.Partitions, Replicas: min(like.Replicas, len(nodes)), Envs: envs})
	return true, err
}

// checkLevelFor returns an error unless this cluster, which is the destination of a duplication, has reached the
// release level that a new table with the given settings needs.
func (a *Admin) checkLevelFor(ctx context.Context, envs map[string]string) error {
	needed, name := setting.HighestLevel(envs)
	if needed == 0 {
		return nil
	}
	servers, err := a.Versions(ctx)
	if err != nil || len(servers) == 0 || servers[0].ClusterLevel >= int(needed) {
		return err
	}
	return misuse(
		fmt.Sprintf("the table's setting %s needs release level %d, but the other cluster is at level %d",
			name, needed, servers[0].ClusterLevel),
		"upgrade the other cluster and run cluster finalize there, or first create the table there without that setting")
}

// FindDuplication looks up one of a table's duplications. The metas argument selects the destination cluster by
// any of its meta servers, and the argument "as" is the name of the destination table. Either argument may be
// empty, as long as exactly one duplication matches.
func (a *Admin) FindDuplication(ctx context.Context, table string, metas []string, as string) (d Duplication, err error) {
	var all []Destination
	if d.Table, err = a.GetTable(ctx, table); err == nil {
		all, err = duplicationsOf(&d.Table)
	}
	if err != nil {
		return d, err
	}
	named := func(to Destination) bool {
		return (len(metas) == 0 || sameServers(to.Metas, metas)) && (as == "" || to.Table == as)
	}
	known := all
	if len(metas) > 0 && !slices.ContainsFunc(all, named) {
		known = a.withPresentMetas(ctx, all)
	}
	switch d.at = slices.IndexFunc(known, named); {
	case len(all) == 0:
		return d, &Failure{Kind: client.ErrNotFound, What: fmt.Sprintf("table %q has no duplications", table),
			Advice: "run dup add to create one"}
	case d.at < 0:
		return d, errNoSuchDestination(table)
	case slices.ContainsFunc(known[d.at+1:], named):
		return d,
			misuse("the table is duplicated to several destinations", "select one with --to and --as, as shown by dup ls")
	}
	d.To, d.found = all[d.at], true
	d.others = slices.Delete(all, d.at, d.at+1)
	return d, nil
}

// PauseDuplication pauses or resumes a duplication. After a pause of half a day, the table is copied again in
// full.
func (a *Admin) PauseDuplication(ctx context.Context, d Duplication, paused bool) error {
	d.To.Paused = paused
	return a.changeDuplication(ctx, d, d.To)
}

// MoveDuplication changes the meta server addresses of a destination cluster. The duplication keeps its ID,
// and therefore its position.
//
// MoveDuplication connects to the addresses with the given client options. If they lead to a different cluster, that
// cluster becomes the destination and gets a full copy, subject to AddDuplication's check of earlier wipes.
// If they do not respond, the duplication stays with its cluster.
func (a *Admin) MoveDuplication(ctx context.Context, d Duplication, metas []string, there ...client.Option) error {
	if err := checkMetas(metas); err != nil {
		return err
	}
	d.To.Metas = metas
	if d.found && !d.To.ToPegasus() {
		if err := a.confirmCluster(ctx, &d, there); err != nil {
			return err
		}
	}
	return a.changeDuplication(ctx, d, d.To)
}

// confirmCluster makes the cluster at d's addresses the destination of d.
func (a *Admin) confirmCluster(ctx context.Context, d *Duplication, options []client.Option) error {
	briefly, cancel := context.WithTimeout(ctx, a.timeout()/4) // leaves time to change the addresses anyway
	defer cancel()
	other, err := a.openOther(briefly, d.To.Metas, options)
	if err != nil {
		a.say("cannot reach the new addresses (%v); if they belong to a new cluster, run dup move again later", err)
		return nil
	}
	defer other.c.Close()
	former := d.To.Cluster
	if former == 0 {
		reports, _ := a.duplicationReports(ctx) // without reports, the shards continue only into an empty table
		former = ops.SumDuplications(reports)[d.To.ID].ClusterID
	}
	d.To.Cluster = other.c.ClusterID()
	if former == 0 || former == d.To.Cluster {
		return nil
	}
	d.To.Into, err = tableNumber(ctx, other.c, d.To.Table)
	if err == nil {
		err = a.checkEarlierWipes(ctx, *d, other)
	}
	if err != nil && !errors.Is(err, client.ErrTableNotFound) { // the shards wait for a missing table
		return err
	}
	a.say("the addresses belong to cluster %d, which replaces cluster %d and gets a full copy", d.To.Cluster, former)
	return nil
}

// RemoveDuplication stops and removes a duplication. The data in the destination cluster is kept.
func (a *Admin) RemoveDuplication(ctx context.Context, d Duplication) error {
	return a.changeDuplication(ctx, d)
}

// DuplicationStatus is the progress of a duplication. Its figures are those of the shard that is furthest
// behind.
type DuplicationStatus struct {
	Table, As string
	Metas     []string // the configured addresses or, if all were replaced, the ones that the senders have discovered
	State     string   // for example starts, copies, follows, paused or stopped
	// Shards is the number of shards that have reported. Behind is meaningless while it is 0.
	Shards  int
	Behind  time.Duration
	Trouble string
	// Name and Filter have the same meaning as in Destination.
	Name   string
	Filter []byte
	// ClusterID is the ID of the destination cluster, as returned by its Client.ClusterID. It is 0 if no shard
	// has reported it.
	ClusterID int64
}

// Duplications returns the duplications of a table, with the progress that the shard leaders report. If table
// is "", it returns the duplications of all tables.
func (a *Admin) Duplications(ctx context.Context, table string) (all []DuplicationStatus, err error) {
	tables, err := a.ListTables(ctx, StatusAvailable)
	tables = slices.DeleteFunc(tables, func(t Table) bool { return table != "" && t.Name != table })
	if err == nil && table != "" && len(tables) == 0 { // do not report a misspelt name as a table without duplications
		err = &Error{Op: "get-table", Target: table, Kind: client.ErrTableNotFound}
	}
	if err != nil {
		return nil, err
	}
	reports, err := a.duplicationReports(ctx)
	if err != nil {
		return nil, err
	}
	sums := ops.SumDuplications(reports)
	for _, t := range tables {
		destinations, err := duplicationsOf(&t)
		if err != nil {
			return nil, err
		}
		for _, to := range destinations {
			all = append(all, statusOf(t.Name, to, sums[to.ID]))
		}
	}
	return all, nil
}

func statusOf(table string, to Destination, sum ops.DuplicationSummary) DuplicationStatus {
	s := DuplicationStatus{
		Table: table, As: to.Table, Metas: to.Metas, State: string(sum.State), Shards: sum.Shards,
		Behind: time.Duration(sum.BehindMS) * time.Millisecond, Trouble: sum.Error,
		Name: to.Name, Filter: to.Filter, ClusterID: sum.ClusterID,
	}
	if s.Trouble == "" && len(to.Filter) == 0 && (sum.Withheld || len(to.RemovedFilter) > 0) {
		s.Trouble = "the copy is incomplete: it lacks the records that a removed filter had excluded; " + sendExcluded
	}
	if to.Paused {
		s.State = string(ops.DuplicationPaused)
	} else if sum.Shards == 0 {
		s.State = string(ops.DuplicationStarts)
	}
	if found := strings.Split(sum.Metas, ","); sum.Metas != "" && !sameServers(to.Metas, found) {
		s.Metas = found
	}
	return s
}

// duplicationReports collects the progress of all duplications from the shard leaders. After an error the
// result may be partial.
func (a *Admin) duplicationReports(ctx context.Context) ([]ops.Duplication, error) {
	return gather[ops.Duplication](ctx, a, "replica.duplications", nil)
}

// withPresentMetas returns copies of the given duplication destinations with extended lists of meta servers. The
// added addresses are those that the sending shards have discovered in the destination cluster. The copies are
// only for finding and connecting to a destination, and must not be written back to the table's settings.
func (a *Admin) withPresentMetas(ctx context.Context, all []Destination) []Destination {
	if len(all) == 0 {
		return nil
	}
	reports, _ := a.duplicationReports(ctx) // on error, only the configured addresses are used
	all = slices.Clone(all)
	for i := range all {
		all[i].Metas = presentMetas(&all[i], reports)
	}
	return all
}

// presentMetas returns the configured meta servers of d, followed by any others that appear in reports.
func presentMetas(d *Destination, reports []ops.Duplication) []string {
	metas := slices.Clone(d.Metas)
	for _, r := range reports {
		for addr := range strings.SplitSeq(r.Metas, ",") {
			if r.ID == d.ID && addr != "" && !slices.Contains(metas, addr) {
				metas = append(metas, addr)
			}
		}
	}
	return metas
}

// indexOfDestination returns the index of the destination that has the same cluster and table as d, or -1.
func indexOfDestination(all []Destination, d Destination) int {
	return slices.IndexFunc(all, func(o Destination) bool { return o.Table == d.Table && sameServers(o.Metas, d.Metas) })
}

// sameServers reports whether two lists of meta servers have an address in common, in which case they are
// assumed to belong to the same cluster.
func sameServers(a, b []string) bool {
	return slices.ContainsFunc(a, func(addr string) bool { return slices.Contains(b, addr) })
}
