package tables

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
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/dryrun"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// createTimeout limits the wait for a new table's partitions to become available. Each must elect a leader,
// which takes a second or two on a busy cluster.
const createTimeout = time.Minute

// createCalls is the factor by which the timeout is extended for creating a table, because the servers reply
// only after every partition exists.
const createCalls = 3

// TableVerbs returns the commands that administer tables.
func TableVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "table list", Short: "list the tables",
			Example: "table list\nls -s all\ntable list --like '^user' --sort -partitions",
			Aliases: []string{"ls", "list_tables", "show tables"}, Flags: lsFlags, Run: runLs,
			Related: []string{"table show", "table stat"},
		}, {
			Use: "table show [table]", Short: "show a table's size, shards, settings, indexes, groups and last backup",
			Example: "table show temp\napp temp -d",
			Aliases: []string{"app", "describe"}, Max: 1, Flags: appFlags, Run: inspectTable(showTable),
			Related: []string{"table partitions", "envs get"},
		}, {
			Use: "table partitions [table]", Short: "show the partitions of a table: leader, followers, term",
			Example: "table partitions temp\ntable partitions temp --sort leader -o csv",
			Aliases: []string{"table_partitions"}, Max: 1, Run: inspectTable(showPartitions),
		}, {
			Use: "table create <table>", Short: "create a table and wait until it is ready",
			Example: "table create users -p 16\ncreate accounts -p 8 -r 1 -e default_ttl=86400\ntable create ledger --shards 4",
			Aliases: []string{"create"}, Min: 1, Max: 1, Flags: createFlags, Run: runCreate, Changes: true,
		}, {
			Use: "table drop <table>", Short: "drop a table; it can be restored with table recall for a limited time",
			Example: "table drop users --dry-run\ndrop users --reserve 1d",
			Aliases: []string{"drop"}, Min: 1, Max: 1, Flags: dropFlags, Run: runDrop, Changes: true,
			Related: []string{"table recall"},
		}, {
			Use: "table recall <table> [new_name]", Short: "restore a dropped table, given its name or id",
			Example: "table list -s dropped\nrecall 3 users --dry-run",
			Aliases: []string{"recall"}, Min: 1, Max: 2, Run: runRecall, Changes: true,
		}, {
			Use: "table rename <table> <new_name>", Short: "rename a table",
			Example: "rename users accounts --dry-run\ntable rename temp temp_old --dry-run",
			Aliases: []string{"rename"}, Min: 2, Max: 2, Run: runRename, Changes: true,
			Related: []string{"table swap"},
		}, {
			Use: "table swap <table> <other_table>", Short: "atomically exchange two tables, for clients of every protocol",
			Example: "table swap users users_then --dry-run\ntable swap users users_then --dry-run -o json",
			Min:     2, Max: 2, Flags: swapFlags, Run: runSwap, Changes: true,
			Related: []string{"backup restore", "table rename"},
		}, {
			Use: "table double [table] [new_count]", Short: "double the number of partitions by which clients address a table",
			Example: "table double temp --dry-run\npartition-split start -a temp -p 16 --dry-run",
			Aliases: []string{"partition_split start"}, Max: 2, Flags: doubleFlags, Run: onTable(runDouble), Changes: true,
			Related: []string{"shard split"},
		}, {
			Use: "table replicas <table> [count]", Short: "show or change how many replicas a table has",
			Example: "table replicas temp\nset_replica_count temp 3 --dry-run",
			Aliases: []string{"get_replica_count", "set_replica_count"}, Min: 1, Max: 2, Run: runReplicaCount, Changes: true,
			ShowsRows: func(c *cli.Run) bool { return len(c.Args) == 1 },
		}, {
			Use:     "table idempotent <table> [true|false]",
			Short:   "show or change whether atomic writes are logged as plain writes",
			Example: "table idempotent temp\ntable idempotent temp true --dry-run",
			Aliases: []string{"get_atomic_idempotent"}, Min: 1, Max: 2, Run: runIdempotent, Changes: true,
			ShowsRows: func(c *cli.Run) bool { return len(c.Args) == 1 },
		}, {
			Use: "enable_atomic_idempotent <table>", Short: "same as table idempotent <table> true",
			Example: "enable_atomic_idempotent temp --dry-run\nenable_atomic_idempotent temp --dry-run -o json",
			Min:     1, Max: 1, Run: switchIdempotent(true), Changes: true,
		}, {
			Use: "disable_atomic_idempotent <table>", Short: "same as table idempotent <table> false",
			Example: "disable_atomic_idempotent temp --dry-run\ndisable_atomic_idempotent temp --dry-run -o json",
			Min:     1, Max: 1, Run: switchIdempotent(false), Changes: true,
		},
	}
}

func lsFlags(f *pflag.FlagSet) {
	f.StringP("status", "s", "available", "all, available, creating, dropping or dropped")
	f.BoolP("all", "a", false, "same as -s all")
	f.Bool("drop", false, "same as -s dropped")
	f.BoolP("detailed", "d", false, "count the unhealthy partitions")
	f.StringP("app_name_pattern", "p", "", "only tables whose names match this pattern; see --match_type")
	f.StringP("match_type", "m", "all", "all, exact, anywhere, prefix or postfix")
	cli.JSONFlag(f)
}

// tableStates maps the values of --status to table statuses. The meta servers treat StatusUnknown as "no
// filter".
var tableStates = map[string]admin.Status{
	"all":       admin.StatusUnknown,
	"available": admin.StatusAvailable,
	"creating":  admin.StatusCreating,
	"dropping":  admin.StatusDropping,
	"dropped":   admin.StatusDropped,
}

func runLs(ctx context.Context, c *cli.Run) error {
	name := c.FlagText("status")
	if c.FlagOn("all") {
		name = "all"
	}
	if c.FlagOn("drop") {
		name = "dropped"
	}
	status, ok := tableStates[name]
	if !ok {
		return cli.Usagef(fmt.Sprintf("--status is %q; the choices are all, available, creating, dropping and dropped", name))
	}
	matches, err := nameFilter(c)
	if err != nil {
		return err
	}
	return c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		tables, err := a.ListTables(ctx, status)
		if err != nil {
			return err
		}
		tables = slices.DeleteFunc(tables, func(t admin.Table) bool { return !matches(t.Name) })
		if c.FlagOn("detailed") {
			return showHealth(ctx, c, a, tables)
		}
		dropped := "dropped"
		if !slices.ContainsFunc(tables, func(t admin.Table) bool { return !t.Dropped.IsZero() }) {
			dropped = "?dropped"
		}
		c.Columns("table_id", "table", "status", "?partitions", "?replicas", "?envs", "?created", dropped,
			"+recall_until", "+atomic_idempotent", "model")
		for _, t := range tables {
			c.Row(t.ID, t.Name, t.Status.String(), t.Partitions, t.Replicas, len(t.Envs),
				cli.OptionalTime(t.Created), cli.OptionalTime(t.Dropped), cli.OptionalTime(t.Purged), t.AtomicIdempotent, t.Model())
		}
		defer mentionTroubles(ctx, c, a, tables...)
		return c.Done(render.Summary{})
	})
}

// nameFilter returns the table name filter given by -p and -m. The pattern has no effect with the default
// match type, "all".
func nameFilter(c *cli.Run) (func(string) bool, error) {
	kind, pattern := c.FlagText("match_type"), []byte(c.FlagText("app_name_pattern"))
	matches := cli.Matcher(kind, pattern)
	if kind != "all" && matches == nil {
		return nil, cli.Usagef(fmt.Sprintf("--match_type is %q; the choices are all, exact, anywhere, prefix and postfix", kind))
	}
	if kind == "all" && len(pattern) > 0 {
		c.PrintWarnings(warn.FlagIgnored.New("--app_name_pattern has no effect without --match_type"))
	}
	return func(name string) bool { return kind == "all" || matches([]byte(name)) }, nil
}

// showHealth prints, for each available table, the number of partitions that are missing a replica
// (unhealthy), that have no leader with a quorum (write_unhealthy), and that have no leader (read_unhealthy).
func showHealth(ctx context.Context, c *cli.Run, a *admin.Admin, tables []admin.Table) error {
	c.Columns("table_id", "table", "?partitions", "?fully_healthy", "unhealthy", "write_unhealthy", "read_unhealthy")
	sick := 0
	for _, t := range tables {
		if t.Status != admin.StatusAvailable {
			continue
		}
		routing, err := a.QueryServing(ctx, t.Name)
		if err != nil {
			return err
		}
		whole, writable, readable := ops.Health(routing.Places())
		count := len(routing.Partitions)
		if whole < count {
			sick++
		}
		c.Row(t.ID, t.Name, count, whole, count-whole, count-writable, count-readable)
	}
	return c.Done(cli.SummaryWith(fmt.Sprintf("%s, %d not fully healthy", plural.Count(len(tables), "table"), sick), "unhealthy_tables", sick))
}

func appFlags(f *pflag.FlagSet) {
	f.BoolP("detailed", "d", false, "show the partitions: term, leader, followers")
}

func showPartitions(ctx context.Context, c *cli.Run, a *admin.Admin, table string) error {
	routing, err := a.QueryServing(ctx, table)
	if err != nil {
		return err
	}
	c.Columns("partition", "term", "replicas", "replicas_wanted", "leader", "followers")
	complete, _, _ := ops.Health(routing.Places())
	for _, p := range routing.Partitions {
		held := len(p.Followers)
		if p.Leader != "" {
			held++
		}
		c.Row(p.Index, p.Term, held, p.Replicas, cli.OrNil(p.Leader), p.Followers)
	}
	return c.Done(cli.SummaryWith(fmt.Sprintf("%d of %s fully healthy", complete, plural.Count(len(routing.Partitions), "partition")), "fully_healthy", complete))
}

func createFlags(f *pflag.FlagSet) {
	f.IntP("partition_count", "p", admin.DefaultPartitions, fmt.Sprintf("number of partitions, a power of two "+
		"of at least 2, which limits the number of shards (default %d, or 1 for an ordered table)", admin.DefaultPartitions))
	f.IntP("replica_count", "r", 3,
		"number of replicas (default 3, or 1 if the only replica server listens on loopback)")
	f.BoolP("fail_if_exist", "f", false, "fail if the table already exists")
	f.String("model", "", "data model, which cannot be changed later: records (the default), ordered or bins")
	cli.Choices(f, "model", cli.ModelRecords, cli.ModelOrdered, cli.ModelBins)
	f.Int("shards", 0, "initial number of shards, a power of two; by default the servers choose")
	f.String("ikv", "", "configure the table as a store for IKV clients, with this `field` as the documents' primary key")
	f.StringP("envs", "e", "", "table settings, as k1=v1,k2=v2; may be repeated")
}

// runCreate creates a table. It also succeeds if a table that matches the flags already exists, unless
// --fail_if_exist is given, so that setup scripts can be rerun.
func runCreate(ctx context.Context, c *cli.Run) error {
	if strings.EqualFold(c.Called+" "+c.Text(0), "create table") {
		return cli.Usagef("the table name is missing; use create table <name>")
	}
	envs, err := parseEnvs(c)
	if err != nil {
		return err
	}
	if err := cmp.Or(addEnvOfFlag(c, envs, "model", setting.ModelName), addEnvOfFlag(c, envs, "shards", setting.Shards)); err != nil {
		return err
	}
	if err := addStoreEnvs(c, envs); err != nil {
		return err
	}
	name, partitions := c.Text(0), c.FlagInt("partition_count")
	if envs[setting.ModelName] == cli.ModelOrdered && !c.Flags.Changed("partition_count") {
		partitions = 1 // with more partitions, Python clients and other clients would not find each other's records
	}
	act := fmt.Sprintf("create table %s with %s of %s", cli.Quoted(name), plural.Count(partitions, "partition"), plural.Count(c.FlagInt("replica_count"), "replica"))
	o := admin.CreateOptions{Partitions: partitions, Replicas: c.FlagInt("replica_count"), Envs: envs, FailIfExists: c.FlagOn("fail_if_exist")}
	var before *admin.Table // the servers' reply does not show whether the table already existed
	look := func(ctx context.Context, _ *admin.Admin) (cli.Plan, error) {
		before = findLiveTable(ctx, c, name)
		o = onlyAsGiven(c, o, before)
		if before != nil && c.Previews() && matchesRequest(before, o) {
			return planForExisting(c, before, o)
		}
		return cli.Plan{Act: act}, nil
	}
	return dryrun.ChangeFor(ctx, c, cli.JobWait, look, func(ctx context.Context, _ *admin.Admin) error {
		return create(ctx, c, name, o, before)
	})
}

// create creates a table and prints the result. before is the table that had the name earlier, or nil.
func create(ctx context.Context, c *cli.Run, name string, o admin.CreateOptions, before *admin.Table) error {
	id, whole, err := createToFit(ctx, c, name, o)
	if err != nil || c.Previews() { // a dry run succeeds if the table exists
		return err
	}
	if !whole {
		_, _ = fmt.Fprintln(c.Session.Printer.Err, "some of the table's replicas have not started yet; they will start "+
			"automatically, and doctor shows what they are waiting for")
	}
	state, fields := " is ready", []render.Field{{Name: "table_id", Value: id}}
	if before != nil && before.ID == id {
		state, fields = " already exists, and is ready", append(fields, render.Field{Name: "existed", Value: true})
	}
	return c.Done(render.Summary{Text: c.Wording("table "+cli.Quoted(name)+state, fmt.Sprintf("create table %s succeed", cli.Quoted(name))), Fields: fields})
}

// addEnvOfFlag copies a flag's value into the map of table settings, under the given setting name. It does
// nothing if the user did not specify the flag.
func addEnvOfFlag(c *cli.Run, envs map[string]string, flag, name string) error {
	if !c.Flags.Changed(flag) {
		return nil
	}
	if err := setting.Check(name, c.FlagText(flag)); err != nil {
		return cli.Usagef(err.Error())
	}
	addEnv(c, envs, name, c.FlagText(flag))
	return nil
}

// addStoreEnvs adds the table settings implied by --ikv to envs. Settings given with --envs take precedence.
func addStoreEnvs(c *cli.Run, envs map[string]string) error {
	if !c.Flags.Changed("ikv") {
		return nil
	}
	if c.FlagText("ikv") == "" || cmp.Or(envs[setting.ModelName], "records") != "records" {
		return cli.Usagef("--ikv needs a field name, and a table with the records model")
	}
	for name, value := range setting.OfStore(c.FlagText("ikv")) {
		if envs[name] = cmp.Or(envs[name], value); name == setting.PrimaryKey && envs[name] != value {
			c.PrintWarnings(warn.FlagIgnored.New(
				"the field given with --ikv has no effect, because it is overridden by " + name))
		}
	}
	return nil
}

// parseEnvs parses and validates --envs, which has the form k1=v1,k2=v2. A value may contain commas, provided
// that the text after each comma contains no equals sign.
func parseEnvs(c *cli.Run) (map[string]string, error) {
	text, envs := c.FlagText("envs"), make(map[string]string)
	if text == "" {
		return envs, nil
	}
	last := ""
	for pair := range strings.SplitSeq(text, ",") {
		switch name, value, ok := strings.Cut(pair, "="); {
		case ok && name != "":
			addEnv(c, envs, name, value)
			last = name
		case !ok && last != "": // the comma belongs to the value, as in 3:00,21:00
			envs[last] += "," + pair
		default:
			return nil, cli.Usagef(fmt.Sprintf("--envs contains %q, which is not key=value", pair))
		}
	}
	return envs, checkEnvs(envs)
}

func dropFlags(f *pflag.FlagSet) {
	f.Int64P("reserve_seconds", "r", 0,
		"how long the table can still be recalled, such as 3600 or 2d; 0 uses the meta servers' meta.drop_reserve")
}

// runDrop drops a table. The data is kept for the reserve time, so a drop is not considered irreversible and
// scripts do not need --yes.
func runDrop(ctx context.Context, c *cli.Run) error {
	reserve, _ := c.Flags.GetInt64("reserve_seconds") // pflag has already validated the flag
	if reserve < 0 || reserve > math.MaxUint32 {
		return cli.Usagef(fmt.Sprintf("--reserve_seconds must be between 0 and %d", uint32(math.MaxUint32)))
	}
	options := admin.DropOptions{Reserve: time.Duration(reserve) * time.Second, FailIfMissing: true}
	var notes []string
	recallBy := cli.AsWord(c.Text(0))
	look := cli.TablePlan(c.Text(0), func(ctx context.Context, a *admin.Admin, t admin.Table) cli.Plan {
		options.ID = t.ID         // pin the id, in case the name is reused during the confirmation
		if cli.IsNumber(t.Name) { // recall would treat a numeric name as the id of another table
			recallBy = fmt.Sprint(t.ID)
		}
		left := "it can be recalled for 7 days, unless meta.drop_reserve sets another period"
		if reserve > 0 {
			left = "it can be recalled for " + options.Reserve.String()
		}
		notes = append(dropNotes(t), purgeNotes(ctx, a)...)
		return cli.Plan{
			Act: "drop table " + cli.Quoted(t.Name), Radius: Radius(ctx, a, t) + "; " + left, Object: t.Name,
			Notes: notes,
		}
	})
	return dryrun.Change(ctx, c, look, func(ctx context.Context, a *admin.Admin) error {
		if err := a.DropTable(ctx, c.Text(0), options); err != nil {
			return err
		}
		if p := c.Session.Printer; p.People() && !p.Quiet {
			_, _ = fmt.Fprintln(p.Err, "table recall "+recallBy+" brings it back")
		}
		text := c.Wording("table "+cli.Quoted(c.Text(0))+" is dropped", fmt.Sprintf("drop table %s succeed", cli.Quoted(c.Text(0))))
		return c.DoneWithNotes(render.Summary{Text: text}, notes)
	})
}

// runRecall restores a dropped table and waits until every partition has a leader. It does not wait for all
// replicas, since a node may have died since the drop.
func runRecall(ctx context.Context, c *cli.Run) error {
	id, err := droppedID(ctx, c)
	if err != nil {
		return err
	}
	notes := recallNotes(visibleTables(ctx, c), id)
	plan := cli.Plan{Act: fmt.Sprintf("recall table %d", id), Notes: notes}
	return dryrun.ChangeFor(ctx, c, createTimeout, dryrun.Fixed(plan), func(ctx context.Context, a *admin.Admin) error {
		t, err := a.RecallTable(ctx, id, c.Optional(1, ""))
		if err != nil {
			return err
		}
		if err := a.WaitServing(ctx, t.Name); err != nil {
			for _, note := range notes {
				c.Note(note)
			}
			return &cli.Refusal{Code: "UNFINISHED", What: "table " + cli.Quoted(t.Name) +
				" was recalled, but its availability could not be confirmed", Cause: err.Error(),
				Try: "run doctor to see what the table is waiting for", Exit: cli.ExitHalfDone(err)}
		}
		return c.DoneWithNotes(render.Summary{
			Text:   c.Wording("table "+cli.Quoted(t.Name)+" is back", fmt.Sprintf("recall table %d succeed, it is %s", id, cli.Quoted(t.Name))),
			Fields: []render.Field{{Name: "table", Value: t.Name}},
		}, notes)
	})
}

// droppedID returns the id of the dropped table that the command's first argument names. A numeric argument is
// always treated as an id. If several dropped tables have the given name, droppedID returns an error that lists
// their ids.
func droppedID(ctx context.Context, c *cli.Run) (int32, error) {
	name := c.Text(0)
	id, err := strconv.ParseInt(name, 10, 32)
	if err == nil {
		return int32(id), nil
	}
	found, err := listTables(ctx, c, admin.StatusDropped)
	found = slices.DeleteFunc(found, func(t admin.Table) bool { return t.Name != name })
	switch {
	case err != nil:
		return 0, err
	case len(found) == 0:
		return 0,
			cli.Usagef("no table " + cli.Quoted(name) + " has been dropped; ls -s dropped shows the tables that can be recalled")
	case len(found) > 1:
		return 0, cli.Usagef(fmt.Sprintf(
			"%d tables named %s have been dropped; specify one by its id: %s; ls -s dropped -o wide shows their details",
			len(found), cli.Quoted(name), strings.Join(cli.Mapped(found, func(t admin.Table) string { return fmt.Sprint(t.ID) }), ", ")))
	}
	return found[0].ID, nil
}

// runRename renames a table, which keeps its id and its data. The session's current table name is not
// updated, so that a script can put another table under the old name and continue with that table.
func runRename(ctx context.Context, c *cli.Run) error {
	act := fmt.Sprintf("rename table %s to %s", cli.Quoted(c.Text(0)), cli.Quoted(c.Text(1)))
	notes := renameNotes(visibleTables(ctx, c), c.Text(0), c.Text(1))
	plan := cli.Plan{Act: act, Radius: "running Pegasus clients keep using the table under its old name until they " +
		"restart", Object: c.Text(0), Notes: notes}
	// Close the session's client, which caches table ids by name. Replica servers identify tables by id, so the
	// cache would let the old name reach this table. This also applies if the rename's reply is lost.
	if !c.Previews() {
		defer c.Session.Close()
	}
	return dryrun.Change(ctx, c, dryrun.Fixed(plan), func(ctx context.Context, a *admin.Admin) error {
		if err := a.RenameTable(ctx, c.Text(0), c.Text(1)); err != nil {
			return err
		}
		from, to := cli.Quoted(c.Text(0)), cli.Quoted(c.Text(1))
		text := c.Wording("table "+from+" is now called "+to, fmt.Sprintf("rename table %s to %s succeed", from, to))
		return c.DoneWithNotes(render.Summary{Text: text}, notes)
	})
}
