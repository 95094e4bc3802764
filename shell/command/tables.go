package command

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/render"
)

// createTimeout bounds the wait for a new table's partitions: each elects a
// leader, which takes a second or two on a busy cluster.
const createTimeout = time.Minute

// createCalls is how many times longer than another command creating may take: the
// servers answer once every partition exists.
const createCalls = 3

// tableVerbs administer tables.
func tableVerbs() []verb {
	return []verb{
		{
			use: "table list", short: "list the tables",
			example: "table list\nls -s all\ntable list --like '^user' --sort -partitions",
			aliases: []string{"ls", "list_tables"}, flags: lsFlags, run: runLs,
			related: []string{"table show", "table stat"},
		}, {
			use: "table show <table>", short: "show a table; -d with its partitions",
			example: "table show temp\napp temp -d",
			aliases: []string{"app"}, min: 1, max: 1, flags: appFlags, run: inspect(runApp),
			related: []string{"table partitions", "envs get"},
		}, {
			use: "table partitions [table]", short: "show the partitions of a table: leader, followers, term",
			example: "table partitions temp\ntable partitions temp --sort leader -o csv",
			aliases: []string{"table_partitions"}, max: 1, run: runPartitions,
		}, {
			use: "table create <table>", short: "create a table and wait until it is complete",
			example: "table create users -p 16\ncreate accounts -p 8 -r 1 -e default_ttl=86400",
			aliases: []string{"create"}, min: 1, max: 1, flags: createFlags, run: runCreate, changes: true,
		}, {
			use: "table drop <table>", short: "drop a table; it can be recalled for a while",
			example: "table drop users --dry-run\ndrop users -r 3600",
			aliases: []string{"drop"}, min: 1, max: 1, flags: dropFlags, run: runDrop, changes: true,
			related: []string{"table recall"},
		}, {
			use: "table recall <table> [new_name]", short: "bring a dropped table back, by its name or its id",
			example: "table list -s dropped\nrecall 3 users --dry-run",
			aliases: []string{"recall"}, min: 1, max: 2, run: runRecall, changes: true,
		}, {
			use: "table rename <table> <new_name>", short: "rename a table",
			example: "rename users accounts --dry-run\ntable rename temp temp_old --dry-run",
			aliases: []string{"rename"}, min: 2, max: 2, run: runRename, changes: true,
		}, {
			use: "table double [table] [new_count]", short: "double the partitions of a table, by which clients address it",
			example: "table double temp --dry-run\npartition-split start -a temp -p 16 --dry-run",
			aliases: []string{"partition_split start"}, max: 2, flags: doubleFlags, run: runDouble, changes: true,
			related: []string{"shard split"},
		}, {
			use: "table replicas <table> [count]", short: "show or change how many replicas a table has",
			example: "table replicas temp\nset_replica_count temp 3 --dry-run",
			aliases: []string{"get_replica_count", "set_replica_count"}, min: 1, max: 2, run: runReplicaCount, changes: true,
		}, {
			use: "table idempotent <table> [true|false]", short: "show or change whether atomic writes are logged as plain ones",
			example: "table idempotent temp\ntable idempotent temp true --dry-run",
			aliases: []string{"get_atomic_idempotent"}, min: 1, max: 2, run: runIdempotent, changes: true,
		}, {
			use: "enable_atomic_idempotent <table>", short: "the same as table idempotent <table> true",
			example: "enable_atomic_idempotent temp --dry-run\nenable_atomic_idempotent temp --dry-run -o json",
			min:     1, max: 1, run: runIdempotentOn, changes: true,
		}, {
			use: "disable_atomic_idempotent <table>", short: "the same as table idempotent <table> false",
			example: "disable_atomic_idempotent temp --dry-run\ndisable_atomic_idempotent temp --dry-run -o json",
			min:     1, max: 1, run: runIdempotentOff, changes: true,
		},
	}
}

func lsFlags(f *pflag.FlagSet) {
	f.StringP("status", "s", "available", "all, available, creating, dropping or dropped")
	f.BoolP("all", "a", false, "the same as -s all")
	f.Bool("drop", false, "the same as -s dropped")
	f.BoolP("detailed", "d", false, "count the partitions that are not whole")
	f.StringP("app_name_pattern", "p", "", "tables whose name matches")
	f.StringP("match_type", "m", "all", "all, exact, anywhere, prefix or postfix")
	jsonFlag(f)
}

// tableStates are the values of --status. To the meta servers StatusUnknown means no filter.
var tableStates = map[string]admin.Status{
	"all":       admin.StatusUnknown,
	"available": admin.StatusAvailable,
	"creating":  admin.StatusCreating,
	"dropping":  admin.StatusDropping,
	"dropped":   admin.StatusDropped,
}

func runLs(ctx context.Context, c *verbRun) error {
	name := c.flagText("status")
	if c.flagOn("all") {
		name = "all"
	}
	if c.flagOn("drop") {
		name = "dropped"
	}
	status, ok := tableStates[name]
	if !ok {
		return usagef(fmt.Sprintf("--status is %q; known are all, available, creating, dropping and dropped", name))
	}
	matches, err := c.nameFilter()
	if err != nil {
		return err
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		tables, err := a.ListTables(ctx, status)
		if err != nil {
			return err
		}
		tables = slices.DeleteFunc(tables, func(t admin.Table) bool { return !matches(t.Name) })
		if c.flagOn("detailed") {
			return c.showHealth(ctx, a, tables)
		}
		c.columns("table_id", "table", "status", "partitions", "replicas", "envs", "created", "dropped", "+recall_until", "+atomic_idempotent", "model")
		for _, t := range tables {
			c.row(t.ID, t.Name, t.Status.String(), t.Partitions, t.Replicas, len(t.Envs),
				moment(t.Created), moment(t.Dropped), moment(t.Purged), t.AtomicIdempotent, modelOfTable(t))
		}
		return c.done(render.Summary{})
	})
}

// nameFilter returns the filter of -p and -m. The pattern has no effect with the default type
// "all".
func (c *verbRun) nameFilter() (func(string) bool, error) {
	kind, pattern := c.flagText("match_type"), []byte(c.flagText("app_name_pattern"))
	if kind != "all" && matchers[kind] == nil {
		return nil, usagef(fmt.Sprintf("--match_type is %q; known are all, exact, anywhere, prefix and postfix", kind))
	}
	return func(name string) bool { return kind == "all" || matchers[kind]([]byte(name), pattern) }, nil
}

// showHealth counts the partitions of each available table that lack a replica (unhealthy), a
// leader with a majority (write_unhealthy), or a leader (read_unhealthy).
func (c *verbRun) showHealth(ctx context.Context, a *admin.Admin, tables []admin.Table) error {
	c.columns("table_id", "table", "partitions", "fully_healthy", "unhealthy", "write_unhealthy", "read_unhealthy")
	sick := 0
	for _, t := range tables {
		if t.Status != admin.StatusAvailable {
			continue
		}
		routing, err := a.QueryTable(ctx, t.Name)
		if err != nil {
			return err
		}
		whole, writable, readable := ops.Health(survey.Places(routing))
		count := len(routing.Partitions)
		if whole < count {
			sick++
		}
		c.row(t.ID, t.Name, count, whole, count-whole, count-writable, count-readable)
	}
	return c.done(render.Summary{
		Text:   fmt.Sprintf("%s, %d not fully healthy", counted(len(tables), "table"), sick),
		Fields: []render.Field{{Name: "unhealthy_tables", Value: sick}},
	})
}

func modelOfTable(t admin.Table) string { return cmp.Or(t.Envs[setting.ModelName], modelRecords) }

// moment is a time, nothing when there is none.
func moment(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UTC()
}

func appFlags(f *pflag.FlagSet) {
	f.BoolP("detailed", "d", false, "show the partitions: term, leader, followers")
}

func runApp(ctx context.Context, c *verbRun, a *admin.Admin) error {
	t, err := a.GetTable(ctx, c.text(0))
	if err != nil {
		return err
	}
	if c.flagOn("detailed") {
		return c.partitions(ctx, a, t.Name)
	}
	p := c.properties()
	p.add("table", t.Name)
	p.add("table_id", t.ID)
	p.add("status", t.Status.String())
	p.add("partitions", t.Partitions)
	p.add("replicas", t.Replicas)
	p.add("envs", len(t.Envs))
	p.add("created", moment(t.Created))
	p.add("model", modelOfTable(t))
	return p.done()
}

func runPartitions(ctx context.Context, c *verbRun) error {
	table, err := c.tableArgument(0)
	if err != nil {
		return err
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error { return c.partitions(ctx, a, table) })
}

// tableArgument is argument n, or the table in use.
func (c *verbRun) tableArgument(n int) (string, error) {
	table := c.optional(n, c.session.Table)
	if table == "" {
		return "", usagef("no table is in use; say: use <table>, or name one")
	}
	return table, nil
}

func (c *verbRun) partitions(ctx context.Context, a *admin.Admin, table string) error {
	routing, err := a.QueryTable(ctx, table)
	if err != nil {
		return err
	}
	c.columns("partition", "term", "replicas", "replicas_wanted", "leader", "followers")
	complete, _, _ := ops.Health(survey.Places(routing))
	for _, p := range routing.Partitions {
		held := len(p.Followers)
		if p.Leader != "" {
			held++
		}
		c.row(p.Index, p.Term, held, p.Replicas, orNil(p.Leader), p.Followers)
	}
	return c.done(render.Summary{
		Text:   fmt.Sprintf("%d of %s fully healthy", complete, counted(len(routing.Partitions), "partition")),
		Fields: []render.Field{{Name: "fully_healthy", Value: complete}},
	})
}

// orNil turns an absent text into an absent value.
func orNil(text string) any {
	if text == "" {
		return nil
	}
	return text
}

func createFlags(f *pflag.FlagSet) {
	f.IntP("partition_count", "p", admin.DefaultPartitions, "partitions, a power of two from 2; they cost nothing, and shards cannot be more; an ordered table has 1 unless told")
	f.IntP("replica_count", "r", 3, "replicas of its data; 1 unless told if the only replica server listens on loopback")
	f.BoolP("fail_if_exist", "f", false, "fail when the table is there already")
	f.String("model", "", "what its records are: records, ordered or bins")
	f.StringP("envs", "e", "", "settings of the table, k1=v1,k2=v2")
}

// runCreate creates a table. An existing one of the same shape is a success unless --fail_if_exist
// is given, so that a setup script can run again.
func runCreate(ctx context.Context, c *verbRun) error {
	envs, err := parseEnvs(c.flagText("envs"))
	if err != nil {
		return err
	}
	if c.flags.Changed("model") {
		if err := setting.Check(setting.ModelName, c.flagText("model")); err != nil {
			return usagef(err.Error())
		}
		envs[setting.ModelName] = c.flagText("model")
	}
	name, partitions := c.text(0), c.flagInt("partition_count")
	if envs[setting.ModelName] == modelOrdered && !c.flags.Changed("partition_count") {
		partitions = 1 // clients in Python and in other languages find each other's records only so
	}
	act := fmt.Sprintf("create table %s with %s of %s", quoted(name), counted(partitions, "partition"), counted(c.flagInt("replica_count"), "replica"))
	if c.flagOn("dry_run") {
		if t := c.underway(ctx, name); t != nil {
			act = fmt.Sprintf("leave table %s as it is, which exists with %s of %s", quoted(name), counted(t.Partitions, "partition"), counted(t.Replicas, "replica"))
		}
	}
	if allowed, err := c.proceed(plan{act: act}); !allowed {
		return err
	}
	id, whole, err := c.createToFit(ctx, name, admin.CreateOptions{
		Partitions: partitions, Replicas: c.flagInt("replica_count"),
		Envs: envs, FailIfExists: c.flagOn("fail_if_exist"),
	})
	if err != nil {
		return err
	}
	if !whole {
		_, _ = fmt.Fprintln(c.session.Printer.Err, "some of its replicas have not started yet; they will by themselves, and doctor tells what they wait for")
	}
	return c.done(render.Summary{
		Text:   c.wording("table "+quoted(name)+" is ready", fmt.Sprintf("create table %s succeed", quoted(name))),
		Fields: []render.Field{{Name: "table_id", Value: id}},
	})
}

// parseEnvs reads and validates k1=v1,k2=v2. A value may contain commas, as long as the text after
// them has no equals sign.
func parseEnvs(text string) (map[string]string, error) {
	envs := make(map[string]string)
	if text == "" {
		return envs, nil
	}
	last := ""
	for pair := range strings.SplitSeq(text, ",") {
		switch name, value, ok := strings.Cut(pair, "="); {
		case ok && name != "":
			envs[name], last = value, name
		case !ok && last != "": // the comma belongs to the value, as in 3:00,21:00
			envs[last] += "," + pair
		default:
			return nil, usagef(fmt.Sprintf("--envs has %q, which is not key=value", pair))
		}
	}
	return envs, checkEnvs(envs)
}

func dropFlags(f *pflag.FlagSet) {
	f.Int64P("reserve_seconds", "r", 0, "how long it can be recalled; 0 = as the server is set")
}

// runDrop drops a table. Its data is kept for the reserve time, so the drop does not count as
// irreversible, and scripts need no --yes.
func runDrop(ctx context.Context, c *verbRun) error {
	reserve, _ := c.flags.GetInt64("reserve_seconds") // parsed by pflag
	if reserve < 0 || reserve > math.MaxUint32 {
		return usagef(fmt.Sprintf("--reserve_seconds is not between 0 and %d", uint32(math.MaxUint32)))
	}
	options := admin.DropOptions{Reserve: time.Duration(reserve) * time.Second, FailIfMissing: true}
	recallBy := asWord(c.text(0))
	look := func(ctx context.Context, a *admin.Admin) (plan, error) {
		t, err := a.GetTable(ctx, c.text(0))
		if err != nil {
			return plan{}, err
		}
		if isNumber(t.Name) { // recall would take the name for the id of another table
			recallBy = fmt.Sprint(t.ID)
		}
		left := "it can be recalled for 7 days"
		if reserve > 0 {
			left = "it can be recalled for " + options.Reserve.String()
		}
		return plan{act: "drop table " + quoted(t.Name), radius: radius(ctx, a, t) + "; " + left, object: t.Name}, nil
	}
	return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		if err := a.DropTable(ctx, c.text(0), options); err != nil {
			return err
		}
		if p := c.session.Printer; p.People() && !p.Quiet {
			fmt.Fprintln(p.Err, "table recall "+recallBy+" brings it back")
		}
		return c.done(render.Summary{Text: c.wording("table "+quoted(c.text(0))+" is dropped", fmt.Sprintf("drop table %s succeed", quoted(c.text(0))))})
	})
}

// runRecall brings a dropped table back and waits until every partition has a leader. It does not
// wait for all replicas, since a node may have died since the drop.
func runRecall(ctx context.Context, c *verbRun) error {
	id, err := c.dropped(ctx)
	if err != nil {
		return err
	}
	if allowed, err := c.proceed(plan{act: fmt.Sprintf("bring table %d back", id)}); !allowed {
		return err
	}
	return c.administerFor(ctx, createTimeout, func(ctx context.Context, a *admin.Admin) error {
		t, err := a.RecallTable(ctx, id, c.optional(1, ""))
		if err != nil {
			return err
		}
		if err := a.WaitServing(ctx, t.Name); err != nil {
			return &refusal{code: "UNFINISHED", what: "table " + quoted(t.Name) + " is recalled, but was not seen to serve", cause: err.Error(),
				try: "doctor tells what it waits for", exit: exitHalfDone(err)}
		}
		return c.done(render.Summary{
			Text:   c.wording("table "+quoted(t.Name)+" is back", fmt.Sprintf("recall table %d succeed, it is %s", id, quoted(t.Name))),
			Fields: []render.Field{{Name: "table", Value: t.Name}},
		})
	})
}

// dropped returns the id of the dropped table that the first argument names. A number is always
// taken for an id. Several tables of one name may have been dropped, and then the error lists their
// ids instead of choosing one.
func (c *verbRun) dropped(ctx context.Context) (int32, error) {
	name := c.text(0)
	if id, err := strconv.ParseInt(name, 10, 32); err == nil {
		return int32(id), c.needsDropped(ctx, int32(id))
	}
	var ids []string
	var id int32
	err := c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		tables, err := a.ListTables(ctx, admin.StatusDropped)
		for _, t := range tables {
			if t.Name == name {
				id = t.ID
				ids = append(ids, strconv.Itoa(int(t.ID)))
			}
		}
		return err
	})
	switch {
	case err != nil:
		return 0, err
	case len(ids) == 0:
		return 0, usagef("no table " + quoted(name) + " has been dropped; ls -s dropped shows those that can be recalled")
	case len(ids) > 1:
		return 0, usagef(fmt.Sprintf("%d tables %s have been dropped; say which by its id: %s; ls -s dropped -o wide tells them apart",
			len(ids), quoted(name), strings.Join(ids, ", ")))
	}
	return id, nil
}

// needsTable fails a dry run whose table does not exist. A real run leaves the check to the meta
// servers, which make it atomically with the change.
func (c *verbRun) needsTable(ctx context.Context, name string) error {
	if !c.flagOn("dry_run") {
		return nil
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		_, err := a.GetTable(ctx, name)
		return err
	})
}

// needsDropped is needsTable for a dropped table, given by its id.
func (c *verbRun) needsDropped(ctx context.Context, id int32) error {
	if !c.flagOn("dry_run") {
		return nil
	}
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		tables, err := a.ListTables(ctx, admin.StatusDropped)
		if err != nil || slices.ContainsFunc(tables, func(t admin.Table) bool { return t.ID == id }) {
			return err
		}
		return &refusal{code: codeNotFound, what: fmt.Sprintf("no dropped table has the id %d", id), try: "ls -s dropped shows the ids", exit: ExitNotFound}
	})
}

// runRename changes only the name: the table keeps its id and its data. The session's current table
// is not adjusted, so a script can put another table in its place and go on.
func runRename(ctx context.Context, c *verbRun) error {
	if err := c.needsTable(ctx, c.text(0)); err != nil {
		return err
	}
	if c.flagOn("dry_run") && c.underway(ctx, c.text(1)) != nil {
		return fmt.Errorf("%s: %w", quoted(c.text(1)), admin.ErrTableExists)
	}
	act := fmt.Sprintf("rename table %s to %s", quoted(c.text(0)), quoted(c.text(1)))
	if allowed, err := c.proceed(plan{act: act, radius: "running clients may keep using it under the old name until they restart", object: c.text(0)}); !allowed {
		return err
	}
	// The client caches the id of a table by its name, and replica servers go by the id. With that
	// cache the old name would still reach this table, even after a rename whose answer was lost.
	defer c.session.Close()
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		if err := a.RenameTable(ctx, c.text(0), c.text(1)); err != nil {
			return err
		}
		from, to := quoted(c.text(0)), quoted(c.text(1))
		return c.done(render.Summary{Text: c.wording("table "+from+" is now called "+to, fmt.Sprintf("rename table %s to %s succeed", from, to))})
	})
}

// inspect makes the run function of a verb that only queries the cluster, within one timeout.
func inspect(f func(context.Context, *verbRun, *admin.Admin) error) func(context.Context, *verbRun) error {
	return func(ctx context.Context, c *verbRun) error {
		return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error { return f(ctx, c, a) })
	}
}

// administer runs f within the time of one command.
func (c *verbRun) administer(ctx context.Context, f func(context.Context, *admin.Admin) error) error {
	return c.administerFor(ctx, c.session.Timeout, f)
}

// administerFor connects if necessary and runs f, both within limit. The Admin borrows the
// session's client, so f must not close it.
func (c *verbRun) administerFor(ctx context.Context, limit time.Duration, f func(context.Context, *admin.Admin) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conn, err := c.session.connect(ctx)
	if err != nil {
		return err
	}
	return f(ctx, admin.New(conn))
}
