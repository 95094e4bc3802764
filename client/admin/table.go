package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/duration"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

// Status is the state of a table. The numbers are those of the protocol, hence the gaps.
type Status int

// The states of a table.
const (
	StatusUnknown   Status = 0
	StatusAvailable Status = 1
	StatusCreating  Status = 2
	StatusDropping  Status = 4
	StatusDropped   Status = 6
	StatusRecalling Status = 7
)

var statusNames = map[Status]string{
	StatusAvailable: "available", StatusCreating: "creating", StatusDropping: "dropping", StatusDropped: "dropped", StatusRecalling: "recalling",
}

func (s Status) String() string { return cmp.Or(statusNames[s], "unknown") }

// Table describes a table.
type Table struct {
	ID         int32
	Name       string
	Status     Status
	Partitions int
	Replicas   int
	Envs       map[string]string
	Created    time.Time // zero if not told
	Dropped    time.Time // zero unless dropped
	Purged     time.Time // when a dropped table can no longer be recalled
	// AtomicIdempotent: atomic writes are logged as the plain writes they come to.
	AtomicIdempotent bool
}

func tableOf(i *wire.AppInfo) Table {
	return Table{ID: i.AppID, Name: i.AppName, Status: Status(i.Status), Partitions: int(i.PartitionCount),
		Replicas: int(i.MaxReplicaCount), Envs: i.Envs, Created: unix(i.CreateSecond), Dropped: unix(i.DropSecond),
		Purged: unix(i.ExpireSecond), AtomicIdempotent: i.AtomicIdempotent}
}

func unix(seconds int64) time.Time {
	if seconds <= 0 {
		return time.Time{}
	}
	return time.Unix(seconds, 0)
}

// DefaultPartitions is the number of partitions of a new table. A partition is only an entry in the
// routing table, so many are cheap. A table cannot have more shards than partitions.
const DefaultPartitions = 256

// MaxReplicas is the largest number of replicas that a table can have.
const MaxReplicas = 5

// CreateOptions of a new table.
type CreateOptions struct {
	// Partitions is a power of two, at least 2 for clients of Pegasus. 0 means DefaultPartitions for every
	// model, whereas the shell gives an ordered table 1.
	Partitions int
	Replicas   int // 0 = 3
	Envs       map[string]string
	// FailIfExists makes an existing table an error, even one with these options.
	FailIfExists bool
	// Model is "records", "bins" or "ordered". If it is empty, Envs may name it; the default is records.
	Model string
}

// CreateTable makes a table and gives its id. The servers answer when every
// partition exists; WaitReady tells when every replica does.
//
// A table that exists is a success unless it has Differences, so a program may create its tables at every start.
//
// Without FailIfExists the call is idempotent and is repeated after a lost reply. With it, a
// repetition could fail on the table that the first attempt created, so the outcome is reported as
// unknown instead.
func (a *Admin) CreateTable(ctx context.Context, name string, o CreateOptions) (int32, error) {
	c := operation{op: "create-table", target: name, rpc: frame.RPCCreateApp, repeatable: !o.FailIfExists, changes: true}
	given := o
	o.Envs = maps.Clone(o.Envs)
	for env, value := range o.Envs {
		o.Envs[env] = inUnits(env, value)
	}
	o.Partitions, o.Replicas = cmp.Or(o.Partitions, DefaultPartitions), cmp.Or(o.Replicas, 3)
	if o.Model != "" {
		if other := o.Envs[setting.ModelName]; other != "" && other != o.Model {
			return 0, &Error{Op: c.op, Target: name, Kind: client.ErrInvalidArgument,
				Hint: fmt.Sprintf("Model is %q, but Envs has %s=%s", o.Model, setting.ModelName, other)}
		}
		envs := map[string]string{}
		maps.Copy(envs, o.Envs)
		envs[setting.ModelName], o.Envs = o.Model, envs
	}
	// Known clients place keys by bit masks, and the Go client of Pegasus refuses single partitions.
	least, hint := 2, " and at least 2, because the Pegasus Go client cannot open a table with one partition"
	if m := o.Envs[setting.ModelName]; m != "" && m != "records" {
		least, hint = 1, ""
	}
	if o.Partitions < least || o.Partitions&(o.Partitions-1) != 0 || o.Partitions > 1<<20 {
		return 0, &Error{Op: c.op, Target: name, Kind: client.ErrInvalidArgument,
			Hint: "the number of partitions must be a power of two" + hint}
	}
	arg := &wire.ConfigurationCreateAppRequest{AppName: name, Options: &wire.CreateAppOptions{
		PartitionCount: int32(o.Partitions), ReplicaCount: saturated(o.Replicas), Envs: o.Envs,
		SuccessIfExist: !o.FailIfExists, AppType: "pegasus", IsStateful: true,
	}}
	reply := wire.NewConfigurationCreateAppResponse()
	err := a.meta(ctx, c, arg, reply)
	if code.Of(err) == code.InvalidParameters {
		return a.existing(ctx, c, given, explain(err, fmt.Sprintf("too few replica servers are in service for %d replicas", o.Replicas)))
	}
	if err == nil && o.FailIfExists {
		a.pinCreated(name, reply.Appid)
	}
	return reply.Appid, err
}

// existing decides a refused creation by the table of that name, if there is one. Servers use the same
// code for invalid options and for a table that differs in any way, so it takes a second call to tell.
func (a *Admin) existing(ctx context.Context, c operation, o CreateOptions, refusal error) (int32, error) {
	t, err := a.GetTable(ctx, c.target)
	if err != nil {
		return 0, refusal
	}
	hint := "the table exists"
	if differences := o.Differences(t); len(differences) > 0 {
		hint += " with " + strings.Join(differences, "; ")
	} else if !o.FailIfExists {
		return t.ID, nil
	}
	return 0, &Error{Op: c.op, Target: c.target, Kind: ErrTableExists, Code: code.InvalidParameters, Hint: hint}
}

// Differences describes where t is not what o asks for. It compares the model, and if that agrees, only what o gives.
func (o CreateOptions) Differences(t Table) (all []string) {
	if wanted := cmp.Or(o.Model, Table{Envs: o.Envs}.Model()); t.Model() != wanted {
		return []string{fmt.Sprintf("the model %s, which cannot be changed to %s", t.Model(), wanted)}
	}
	if cmp.Or(o.Partitions, t.Partitions) != t.Partitions || cmp.Or(o.Replicas, t.Replicas) != t.Replicas {
		all = append(all, plural.Count(t.Partitions, "partition")+" of "+plural.Count(t.Replicas, "replica"))
	}
	for _, name := range slices.Sorted(maps.Keys(o.Envs)) {
		value, set := t.Envs[name]
		if s := setting.Find(name); !set && s != nil {
			value = s.Default
		}
		if !sameValue(name, value, inUnits(name, o.Envs[name])) && name != setting.ModelName {
			all = append(all, fmt.Sprintf("%s=%q instead of %q", name, value, o.Envs[name]))
		}
	}
	return all
}

// inUnits converts a duration such as 7d for a setting that takes a number. What the servers accept stays as it is.
func inUnits(name, value string) string {
	if setting.Check(name, value) == nil {
		return value
	}
	return duration.InSetting(name, value)
}

// sameValue reports whether two texts mean the same for a setting, as 1MB and 1048576 do.
func sameValue(name, a, b string) bool {
	if s := setting.Find(name); a == b || s == nil || !strings.HasPrefix(s.Form, "bytes") {
		return a == b
	}
	first, errA := setting.Parse(map[string]string{name: a})
	second, errB := setting.Parse(map[string]string{name: b})
	return errA == nil && errB == nil && reflect.DeepEqual(first, second)
}

// DropOptions of dropping a table.
type DropOptions struct {
	// Reserve is how long it can be recalled; 0 = the servers' default, 7 days.
	Reserve time.Duration
	// FailIfMissing makes a missing table an error.
	FailIfMissing bool
	// ID, unless 0, is that of the table which is meant. The error is client.ErrTableReplaced if it has
	// been renamed, or its name has passed to another.
	ID int32
}

// DropTable takes a table out of service and frees its name. Its data is kept for
// DropOptions.Reserve, during which RecallTable can bring it back.
func (a *Admin) DropTable(ctx context.Context, name string, o DropOptions) error {
	arg := &wire.ConfigurationDropAppRequest{AppName: name, Options: &wire.DropAppOptions{SuccessIfNotExist: !o.FailIfMissing}}
	if o.Reserve > 0 {
		arg.Options.ReserveSeconds = new(int64(math.Ceil(o.Reserve.Seconds())))
	}
	c := operation{op: "drop-table", target: name, rpc: frame.RPCDropApp, repeatable: !o.FailIfMissing, changes: true}
	drop := func() error { return a.meta(ctx, c, arg, wire.NewConfigurationDropAppResponse()) }
	if o.ID == 0 {
		return drop()
	}
	arg.TableID = &o.ID
	err := a.onlyOn(ctx, &Table{ID: o.ID, Name: name}, drop)
	missing := errors.Is(err, client.ErrTableNotFound) && !errors.Is(err, client.ErrTableReplaced)
	if o.FailIfMissing || err != nil && !missing {
		return err
	}
	// The servers also report success for a name that no table has, so only the id tells that the table is gone.
	tables, err := a.ListTables(ctx, StatusAvailable)
	if err != nil {
		return &Error{Op: c.op, Target: name, Kind: kindOf(err), Cause: err, Unknown: !missing}
	}
	if i := slices.IndexFunc(tables, func(t Table) bool { return t.ID == o.ID && t.Name != name }); i >= 0 {
		return &Error{Op: c.op, Target: name, Kind: client.ErrTableNotFound, Cause: client.ErrTableReplaced,
			Hint: fmt.Sprintf("table %d is now called %q, and was not dropped", o.ID, tables[i].Name)}
	}
	return nil
}

// RecallTable brings a dropped table back with its data, under newName unless that is empty. It
// takes an ID, from ListTables, because several dropped tables may have had the same name.
func (a *Admin) RecallTable(ctx context.Context, id int32, newName string) (Table, error) {
	arg := &wire.ConfigurationRecallAppRequest{AppID: id, NewAppName_: newName}
	reply := wire.NewConfigurationRecallAppResponse()
	err := a.meta(ctx, operation{op: "recall-table", target: newName, rpc: frame.RPCRecallApp}, arg, reply)
	if err != nil || reply.Info == nil {
		return Table{}, err
	}
	return tableOf(reply.Info), nil
}

// RenameTable gives a table another name; id and data stay.
func (a *Admin) RenameTable(ctx context.Context, oldName, newName string) error {
	arg := &wire.ConfigurationRenameAppRequest{OldAppName: oldName, NewAppName_: newName}
	reply := wire.NewConfigurationRenameAppResponse()
	return a.meta(ctx, operation{op: "rename-table", target: oldName, rpc: frame.RPCRenameApp}, arg, reply)
}

// ListTables lists the tables in a state, StatusUnknown for all, by id.
func (a *Admin) ListTables(ctx context.Context, s Status) ([]Table, error) {
	arg := &wire.ConfigurationListAppsRequest{Status: wire.AppStatus(s)}
	reply := wire.NewConfigurationListAppsResponse()
	err := a.meta(ctx, operation{op: "list-tables", rpc: frame.RPCListApps, repeatable: true}, arg, reply)
	if err != nil {
		return nil, err
	}
	tables := make([]Table, 0, len(reply.Infos))
	for _, i := range reply.Infos {
		tables = append(tables, tableOf(i))
	}
	slices.SortFunc(tables, func(a, b Table) int { return cmp.Compare(a.ID, b.ID) })
	return tables, nil
}

// GetTable describes the available table with the given name. It lists all tables to find it, so
// use ListTables to look at many.
func (a *Admin) GetTable(ctx context.Context, name string) (Table, error) {
	tables, err := a.ListTables(ctx, StatusAvailable)
	if err != nil {
		return Table{}, err
	}
	for _, t := range tables {
		if t.Name == name {
			return t, a.pin(&t)
		}
	}
	return Table{}, &Error{Op: "get-table", Target: name, Kind: client.ErrTableNotFound}
}

// reread returns t as it is now, and fails if its name has passed to another table.
func (a *Admin) reread(ctx context.Context, t *Table) (Table, error) {
	now, err := a.GetTable(ctx, t.Name)
	if err == nil && now.ID != t.ID {
		return now, replaced(t.Name)
	}
	return now, err
}

// onlyOn runs a write that is meant for t and carries its id. The meta servers check the id with the
// write. Those of Apache Pegasus ignore it, so it is also checked just before.
func (a *Admin) onlyOn(ctx context.Context, t *Table, write func() error) error {
	if _, err := a.reread(ctx, t); err != nil {
		return err
	}
	err := write()
	if errors.Is(err, client.ErrTableNotFound) && !IsUnknownOutcome(err) {
		if _, why := a.reread(ctx, t); errors.Is(why, client.ErrTableReplaced) {
			return why
		}
	}
	return err
}

// Partition is where one partition lives.
type Partition struct {
	Index     int
	Term      int64 // the leader's; negative while a split prepares the partition
	Leader    string
	Followers []string
	Replicas  int // wanted
	Committed int64
}

// Routing is the present placement of a table.
type Routing struct {
	ID         int32
	Partitions []Partition // by index
}

// Healthy reports whether every partition has a leader and all replicas. Use it on the result of QueryServing.
func (r Routing) Healthy() bool {
	whole, _, _ := ops.Health(r.Places())
	return whole > 0 && whole == len(r.Partitions)
}

// Places returns the partitions in the form that package ops judges.
func (r Routing) Places() (places []ops.Placement) {
	for _, p := range r.Partitions {
		places = append(places, ops.Placement{Index: p.Index, Leader: p.Leader, Followers: p.Followers, Replicas: p.Replicas})
	}
	return places
}

// QueryTable asks where the partitions of a table are, as clients do. A Leader is the last one known,
// and may serve no longer; see QueryServing.
func (a *Admin) QueryTable(ctx context.Context, name string) (Routing, error) {
	q, err := toolapi.Of(a.c).QueryRouting(ctx, name)
	if err != nil {
		return Routing{}, operation{op: "query-table", target: name, repeatable: true}.wrap(err)
	}
	r := Routing{ID: q.AppID, Partitions: make([]Partition, 0, len(q.Partitions))}
	for _, p := range q.Partitions {
		out := Partition{Term: p.Ballot, Leader: addrOf(p.Primary, p.HpPrimary),
			Replicas: int(p.MaxReplicaCount), Committed: p.LastCommittedDecree}
		if p.Pid != nil {
			out.Index = int(p.Pid.PartitionIndex)
		}
		for i, f := range p.Secondaries {
			var named *base.HostPort
			if i < len(p.HpSecondaries) {
				named = p.HpSecondaries[i]
			}
			out.Followers = append(out.Followers, addrOf(f, named))
		}
		r.Partitions = append(r.Partitions, out)
	}
	slices.SortFunc(r.Partitions, func(a, b Partition) int { return cmp.Compare(a.Index, b.Index) })
	return r, nil
}

// QueryServing is QueryTable without the leaders that serve no longer, because they are dead or have
// lost their majority. If the shards cannot be listed, as on Apache Pegasus or without the right to
// list the cluster, it returns what QueryTable does.
func (a *Admin) QueryServing(ctx context.Context, name string) (Routing, error) {
	r, err := a.QueryTable(ctx, name)
	if err != nil {
		return r, err
	}
	shards, err := a.Shards(ctx, name)
	if err != nil && ctx.Err() != nil {
		return Routing{}, operation{op: "query-table", target: name, repeatable: true}.wrap(ctx.Err())
	}
	for _, s := range shards {
		if !s.Leaderless() {
			continue
		}
		for i, p := range r.Partitions {
			slot := uint16(key.PartitionSlots(int32(p.Index), int32(len(r.Partitions))).From)
			if s.FirstSlot <= slot && slot <= s.LastSlot {
				r.Partitions[i].Leader = ""
			}
		}
	}
	return r, nil
}

// WaitReady waits until every partition of a table has a leader and all its
// replicas.
func (a *Admin) WaitReady(ctx context.Context, name string) error {
	return a.waitFor(ctx, name, Routing.Healthy)
}

// WaitServing waits until every partition of a table has a leader. Replicas may be missing.
func (a *Admin) WaitServing(ctx context.Context, name string) error {
	return a.waitFor(ctx, name, func(r Routing) bool {
		return len(r.Partitions) > 0 && !slices.ContainsFunc(r.Partitions, func(p Partition) bool { return p.Leader == "" })
	})
}

// waitFor polls a table's routing until done accepts it. It waits through a busy table and an
// election among the meta servers, but not through other errors. The client's timeout bounds each
// query; only ctx bounds the whole.
func (a *Admin) waitFor(ctx context.Context, name string, done func(Routing) bool) error {
	const every = 100 * time.Millisecond
	for began := time.Now(); ; {
		r, err := a.QueryServing(ctx, name)
		if err == nil && done(r) {
			return nil
		}
		if err != nil && !errors.Is(err, ErrBusy) && !errors.Is(err, ErrNotReady) {
			return err
		}
		if err := sleep(ctx, wait.PollDelay(began, every)); err != nil {
			return operation{op: "wait-ready", target: name, repeatable: true}.wrap(err)
		}
	}
}

// SetEnvs changes the given settings of a table atomically and leaves the others alone. They are
// listed in docs/reference/table-settings.md. As in CreateTable, a time may have a unit, such as 7d.
func (a *Admin) SetEnvs(ctx context.Context, table string, envs map[string]string) error {
	arg := &wire.ConfigurationUpdateAppEnvRequest{AppName: table, Op: wire.AppEnvOperation_APP_ENV_OP_SET}
	arg.Keys = slices.Sorted(maps.Keys(envs))
	for _, k := range arg.Keys {
		arg.Values = append(arg.Values, inUnits(k, envs[k]))
	}
	_, err := a.updateEnvs(ctx, "set-envs", arg)
	return err
}

// ReplaceEnv is a compare-and-set of one table setting: it stores value only if the setting still
// equals old, where "" means unset for both. It also succeeds if the setting already equals value.
func (a *Admin) ReplaceEnv(ctx context.Context, table, key, old, value string) error {
	return a.replaceEnv(ctx, table, nil, key, inUnits(key, old), inUnits(key, value))
}

// replaceEnvOf is ReplaceEnv for the table t and the value that it had when it was read.
func (a *Admin) replaceEnvOf(ctx context.Context, t *Table, key, value string) error {
	return a.onlyOn(ctx, t, func() error { return a.replaceEnv(ctx, t.Name, &t.ID, key, t.Envs[key], value) })
}

func (a *Admin) replaceEnv(ctx context.Context, table string, id *int32, key, old, value string) error {
	arg := &wire.ConfigurationUpdateAppEnvRequest{AppName: table, TableID: id, Op: wire.AppEnvOperation_APP_ENV_OP_SET}
	arg.Keys, arg.Were, arg.Values = []string{key}, []string{old}, []string{value}
	if value == "" {
		arg.Op, arg.Values = wire.AppEnvOperation_APP_ENV_OP_DEL, nil
	}
	_, err := a.updateEnvs(ctx, "set-envs", arg)
	if err != nil { // a repeated request is refused if its first try took effect
		if t, readErr := a.GetTable(ctx, table); readErr == nil && (id == nil || t.ID == *id) && t.Envs[key] == value {
			return nil
		}
	}
	return err
}

// DelEnvs deletes envs of a table; the text says which there were.
func (a *Admin) DelEnvs(ctx context.Context, table string, keys ...string) (string, error) {
	arg := &wire.ConfigurationUpdateAppEnvRequest{AppName: table, Op: wire.AppEnvOperation_APP_ENV_OP_DEL, Keys: keys}
	return a.updateEnvs(ctx, "del-envs", arg)
}

// ClearEnvs deletes the envs of a table that begin with prefix and a dot, or all
// if prefix is empty; the text says which there were.
func (a *Admin) ClearEnvs(ctx context.Context, table, prefix string) (string, error) {
	arg := &wire.ConfigurationUpdateAppEnvRequest{AppName: table, Op: wire.AppEnvOperation_APP_ENV_OP_CLEAR, ClearPrefix: &prefix}
	return a.updateEnvs(ctx, "clear-envs", arg)
}

func (a *Admin) updateEnvs(ctx context.Context, op string, arg *wire.ConfigurationUpdateAppEnvRequest) (string, error) {
	arg.TableID = cmp.Or(arg.TableID, a.pinnedID(arg.AppName))
	reply := wire.NewConfigurationUpdateAppEnvResponse()
	err := a.meta(ctx, operation{op: op, target: arg.AppName, rpc: frame.RPCUpdateAppEnv, repeatable: true, changes: true}, arg, reply)
	return reply.HintMessage, err
}

// ReplicaCount reads how many replicas a table wants.
func (a *Admin) ReplicaCount(ctx context.Context, table string) (int, error) {
	arg := &wire.ConfigurationGetMaxReplicaCountRequest{AppName: table}
	reply := wire.NewConfigurationGetMaxReplicaCountResponse()
	err := a.meta(ctx, operation{op: "get-replica-count", target: table, rpc: frame.RPCGetMaxReplicaCount, repeatable: true}, arg, reply)
	return int(reply.MaxReplicaCount), err
}

// SetReplicaCount changes the desired number of replicas and returns the previous one. It returns
// before any replica is added or removed; WaitReady waits for added ones. While an earlier change is
// under way, the error matches both ErrBusy and client.ErrDisabled.
func (a *Admin) SetReplicaCount(ctx context.Context, table string, n int) (old int, err error) {
	arg := &wire.ConfigurationSetMaxReplicaCountRequest{AppName: table, MaxReplicaCount: saturated(n)}
	reply := wire.NewConfigurationSetMaxReplicaCountResponse()
	err = a.meta(ctx, operation{op: "set-replica-count", target: table, rpc: frame.RPCSetMaxReplicaCount, repeatable: true, changes: true}, arg, reply)
	if e, ok := errors.AsType[*Error](err); ok && e.Code == code.OperationDisabled {
		e.Kind, e.Cause = ErrBusy, errors.Join(client.ErrDisabled, e.Cause)
	}
	return int(reply.OldMaxReplicaCount), err
}

// saturated clamps n to the range of int32. A plain conversion could wrap an absurd count into one
// that the server accepts.
func saturated(n int) int32 { return int32(max(math.MinInt32, min(n, math.MaxInt32))) }

// Model returns the kind of the table's records: records, ordered or bins.
func (t Table) Model() string { return cmp.Or(t.Envs[setting.ModelName], "records") }
