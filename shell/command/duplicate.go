package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/render"
)

// Duplication is asynchronous replication to another cluster, carried out by the shard leaders. A
// table's destinations are a list in its setting setting.DuplicateTo. The verbs here edit that list
// by compare-and-set and obtain the progress from the replica servers. The shell connects to the
// other cluster only for dup add and dup switch.

// duplicateVerbs send the changes of tables to other clusters.
func duplicateVerbs() []verb {
	return []verb{
		{
			use: "dup add <table>", short: "send all records and changes of a table to another cluster",
			example: "dup add temp --to 10.0.1.1:34601,10.0.1.2:34601 --dry-run\ndup add temp --to 10.0.1.1:34601 --as temp_copy --dry-run\n" +
				"dup add temp --to 10.0.2.1:34601 --pegasus_id 2 --no_copy --dry-run",
			aliases: []string{"add_dup", "duplication add"}, min: 1, max: 1, flags: dupFlags, run: runAddDup, changes: true, related: []string{"dup ls", "dup switch"},
		}, {
			use: "dup ls [table]", short: "list what is sent to other clusters, with how far it is behind",
			example: "dup ls\ndup ls temp -o json",
			aliases: []string{"query_dup", "dups", "dup list", "duplication list", "duplication query"}, max: 1, run: inspect(runListDups),
		}, {
			use: "dup pause <table>", short: "send no more changes of a table for now; after half a day it is copied anew",
			example: "dup pause temp --dry-run\ndup pause temp --to 10.0.1.1:34601 --dry-run",
			aliases: []string{"pause_dup", "duplication pause"}, min: 1, max: 1, flags: dupToFlag, run: runPauseDup("send no more", true), changes: true,
		}, {
			use: "dup resume <table>", short: "go on sending changes of a table",
			example: "dup resume temp --dry-run\ndup resume temp --to 10.0.1.1:34601 --dry-run",
			aliases: []string{"start_dup", "duplication start"}, min: 1, max: 1, flags: dupToFlag, run: runPauseDup("go on sending", false), changes: true,
		}, {
			use: "dup rm <table>", short: "send no more changes of a table; what the other cluster has stays there",
			example: "dup rm temp --dry-run\ndup rm temp --to 10.0.1.1:34601 --dry-run",
			aliases: []string{"remove_dup", "duplication remove"}, min: 1, max: 1, flags: dupToFlag, run: runRemoveDup, changes: true,
		}, {
			use: "dup switch <table>", short: "let the other cluster take over: deny writes here, wait until the last is there, send changes back",
			example: "dup switch temp --dry-run\ndup switch temp --to 10.0.1.1:34601 --dry-run",
			min:     1, max: 1, flags: dupSwitchFlags, run: runSwitchDup, changes: true, related: []string{"dup ls"},
		},
	}
}

func dupToFlag(f *pflag.FlagSet) {
	f.String("to", "", "meta servers of the other cluster, or the name of a profile of ctx")
	f.String("as", "", "name of the table there, if it differs")
}

func dupFlags(f *pflag.FlagSet) {
	dupToFlag(f)
	f.String("certs", "", "directory in node.dir/certs of the servers that send, with a certificate for the other cluster")
	f.Int("pegasus_id", 0, "the other cluster is Apache Pegasus, and its [duplication-group] gives this one that id")
	f.Bool("no_copy", false, "with --pegasus_id: send only the changes from now on, since it has the records")
}

func dupSwitchFlags(f *pflag.FlagSet) {
	dupToFlag(f)
	f.String("certs", "", "directory in node.dir/certs of the servers there, with a certificate for this cluster")
}

// denyWrites is the value of setting.DenyClients that makes a table a standby: clients can read it,
// and their writes fail. dup switch sets and removes exactly this value, and takes any other for an
// operator's decision.
const denyWrites = "standby*write"

// otherCluster resolves --to, a profile or a list of meta servers. cert is what the shell presents
// there: the profile's certificate, or else the session's. It is unrelated to --certs, which names
// the certificate of the sending servers.
func (c *verbRun) otherCluster() (metas []string, cert string, err error) {
	to := c.flagText("to")
	if to == "" {
		return nil, "", usagef("say with --to which cluster")
	}
	if p, err := c.session.Profiles.Get(to); err == nil && p != nil {
		return p.Metas, p.Cert, nil
	}
	if !strings.Contains(to, ":") {
		return nil, "", usagef(quoted(to) + " is neither an address such as 10.0.1.1:34601 nor a profile; ctx list shows them")
	}
	return strings.Split(to, ","), c.session.Cert, nil
}

// duplicationsOf returns the destinations of t in a new slice. A list that does not parse is an
// error and not an empty list, since callers write the list back.
func duplicationsOf(t *admin.Table) ([]setting.Duplication, error) {
	text := t.Envs[setting.DuplicateTo]
	if text == "" {
		return nil, nil
	}
	return setting.ParseDuplications(text)
}

// setDuplications replaces the list of t by compare-and-set. It fails if the list has changed since
// t was read, so that concurrent commands do not undo each other.
func setDuplications(ctx context.Context, a *admin.Admin, t *admin.Table, all []setting.Duplication) error {
	text := ""
	if len(all) > 0 {
		text = setting.DuplicationsText(all)
	}
	return a.ReplaceEnv(ctx, t.Name, setting.DuplicateTo, t.Envs[setting.DuplicateTo], text)
}

// runAddDup creates the table in the other cluster if necessary, and then adds the duplication
// here. If the second step fails, an empty table stays there and the next attempt uses it. The id
// is random and never zero: a new id is what makes the shards begin with a full copy.
func runAddDup(ctx context.Context, c *verbRun) error {
	metas, cert, err := c.otherCluster()
	if err != nil {
		return err
	}
	table := c.text(0)
	d := setting.Duplication{
		ID: rand.Uint64() | 1, Metas: metas, Table: cmp.Or(c.flagText("as"), table), Certs: c.flagText("certs"),
		PegasusID: c.flagInt("pegasus_id"), NoCopy: c.flagOn("no_copy"),
	}
	var here admin.Table
	var all []setting.Duplication
	look := func(ctx context.Context, a *admin.Admin) (p plan, err error) {
		p.act = fmt.Sprintf("send table %s to %s of %s", quoted(table), quoted(d.Table), strings.Join(metas, ","))
		if here, err = a.GetTable(ctx, table); err == nil {
			all, err = duplicationsOf(&here)
		}
		if indexOfDestination(all, d) >= 0 {
			return p, usagef("the table is sent there already; dup ls shows how far it is")
		}
		return p, cmp.Or(err, checkDuplication(d, &here))
	}
	return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		if err := c.makeThere(ctx, a, &d, cert, &here); err != nil {
			return err
		}
		if err := setDuplications(ctx, a, &here, append(all, d)); err != nil {
			return err
		}
		if err := c.waitBegun(ctx, a, &d); err != nil {
			return err
		}
		c.say("%s", conflictNote(&d))
		return c.done(render.Summary{Text: fmt.Sprintf("table %s is being sent to %s; dup ls shows how far it is", quoted(table), strings.Join(metas, ","))})
	})
}

// checkDuplication refuses what the meta servers would, before a table is made in the other cluster.
func checkDuplication(d setting.Duplication, t *admin.Table) error {
	if d.PegasusID < 0 || d.PegasusID > math.MaxInt8 || d.NoCopy && !d.ToPegasus() {
		return usagef("--pegasus_id is from 1 to 127, and --no_copy needs it")
	}
	v, _ := setting.Parse(t.Envs) // only the model counts here
	if err := d.Supports(v.Model); err != nil {
		return usagef(err.Error())
	}
	return checkCerts(d.Certs)
}

// checkCerts refuses a value of --certs that the sending servers could not use.
func checkCerts(name string) error {
	if name != "" && !filepath.IsLocal(name) {
		return usagef("--certs is the name of a directory in node.dir/certs of the servers, not a path")
	}
	return nil
}

// conflictNote says what becomes of a record that both clusters write.
func conflictNote(d *setting.Duplication) string {
	if d.ToPegasus() {
		return "Apache Pegasus keeps the write that arrives last: let only one of the clusters write a record at a time"
	}
	return "counters and conditional writes are exact only while one of the clusters writes a record; where both do, the later write stands"
}

// waitBegun waits, for a duplication without an initial copy, until every shard is sending changes.
// A write made before that might never reach the other cluster.
func (c *verbRun) waitBegun(ctx context.Context, a *admin.Admin, d *setting.Duplication) error {
	if !d.NoCopy {
		return nil
	}
	err := c.until(ctx, "waiting until all shards send", func(ctx context.Context) bool {
		all, err := c.duplications(ctx, a)
		return err == nil && all[d.ID].Whole && all[d.ID].State == ops.DuplicationFollows
	})
	if err != nil {
		return &refusal{code: "TIMEOUT", what: "the duplication is added, but not all shards send yet", try: "dup ls says why; let no client write here before it says follows", exit: exitHalfDone(err)}
	}
	return nil
}

// openOther connects to the destination of d; the caller closes the client. It presents only cert,
// and to Apache Pegasus nothing. The session's token and password are never sent to another
// cluster.
func (c *verbRun) openOther(ctx context.Context, d *setting.Duplication, cert string) (*client.Client, error) {
	if d.ToPegasus() {
		cert = ""
	}
	return c.session.open(ctx, d.Metas, Proof{Cert: cert})
}

// makeThere ensures that the other cluster has a table of the same model. A new one gets the local
// settings, except those that describe this site, and no more replicas than there are nodes. On
// Apache Pegasus the table must exist already.
func (c *verbRun) makeThere(ctx context.Context, here *admin.Admin, d *setting.Duplication, cert string, like *admin.Table) error {
	conn, err := c.openOther(ctx, d, cert)
	if err != nil {
		return &refusal{code: "UNREACHABLE", what: "the other cluster cannot be reached", cause: err.Error(), try: "check --to: is a meta server running there?", exit: ExitUnreachable}
	}
	defer conn.Close()
	if d.ToPegasus() {
		_, err := conn.Table(d.Table).Partitions(ctx)
		return err
	}
	a := admin.New(conn)
	there, err := a.GetTable(ctx, d.Table)
	switch {
	case err == nil && cmp.Or(there.Envs[setting.ModelName], "records") != cmp.Or(like.Envs[setting.ModelName], "records"):
		return usagef("the table there is for clients of another protocol, see its " + setting.ModelName)
	case err == nil && there.ID == like.ID && sameServers(metasOf(ctx, here), metasOf(ctx, a)):
		return usagef("that is this very table; name another cluster with --to, or another table with --as")
	case !errors.Is(err, client.ErrTableNotFound):
		return err
	}
	envs := maps.Clone(like.Envs)
	for _, own := range []string{setting.DuplicateTo, setting.RestoredFrom, setting.ArchiveChanges, setting.DenyClients} {
		delete(envs, own)
	}
	nodes, err := a.ListNodes(ctx)
	if err != nil {
		return err
	}
	_, err = a.CreateTable(ctx, d.Table, admin.CreateOptions{Partitions: like.Partitions, Replicas: min(like.Replicas, len(nodes)), Envs: envs})
	return err
}

// metasOf are the meta servers as a cluster names them itself, none if it does not tell.
func metasOf(ctx context.Context, a *admin.Admin) []string {
	return survey.Cluster{Admin: a}.MetaServers(ctx)
}

// duplications collects the progress of all duplications from the shard leaders, by id. After an
// error the result may be partial.
func (c *verbRun) duplications(ctx context.Context, a *admin.Admin) (map[uint64]ops.DuplicationSummary, error) {
	var all []ops.Duplication
	err := c.askReplicas(ctx, a, "replica.duplications", func(_ string, text []byte) error {
		var some []ops.Duplication
		err := json.Unmarshal(text, &some)
		all = append(all, some...)
		return err
	})
	return ops.SumDuplications(all), err
}

// runListDups joins the duplications in the tables' settings with what the shard leaders report.
// The settings decide which rows there are and whether they are paused. Until a shard reports, the
// lag is left empty, since 0 would mean that the other cluster has everything.
func runListDups(ctx context.Context, c *verbRun, a *admin.Admin) error {
	tables, err := a.ListTables(ctx, admin.StatusAvailable)
	if name := c.optional(0, ""); err == nil && name != "" {
		_, err = a.GetTable(ctx, name) // a misspelt name is not a table without duplications
	}
	if err != nil {
		return err
	}
	far, err := c.duplications(ctx, a)
	if err != nil {
		return err
	}
	c.columns("table", "to", "as", "state", "behind_seconds", "shards", "trouble")
	for _, t := range tables {
		if t.Name != c.optional(0, t.Name) {
			continue
		}
		all, err := duplicationsOf(&t)
		if err != nil {
			return err
		}
		for _, d := range all {
			sum, state, behind := far[d.ID], ops.DuplicationStarts, any(nil)
			if sum.Shards > 0 {
				state, behind = sum.State, float64(sum.BehindMS/100)/10
			}
			if d.Paused {
				state = ops.DuplicationPaused
			}
			c.row(t.Name, strings.Join(d.Metas, ","), d.Table, string(state), behind, sum.Shards, orNil(sum.Error))
		}
	}
	return c.done(render.Summary{})
}

// onDuplication changes the duplication of a table that --to and --as name, or the only one.
func (c *verbRun) onDuplication(ctx context.Context, act string, change func(all []setting.Duplication, i int) []setting.Duplication) error {
	table := c.text(0)
	var all []setting.Duplication
	var t admin.Table
	at := 0
	look := func(ctx context.Context, a *admin.Admin) (p plan, err error) {
		all, at, err = c.findDuplication(ctx, a, &t)
		if err == nil {
			p.act = fmt.Sprintf("%s changes of table %s to %s", act, quoted(table), strings.Join(all[at].Metas, ","))
		}
		return p, err
	}
	return c.change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		if err := setDuplications(ctx, a, &t, change(all, at)); err != nil {
			return err
		}
		return c.ok()
	})
}

// findDuplication reads the table into t, and finds the one among its duplications that the flags name.
func (c *verbRun) findDuplication(ctx context.Context, a *admin.Admin, t *admin.Table) (all []setting.Duplication, at int, err error) {
	if *t, err = a.GetTable(ctx, c.text(0)); err == nil {
		all, err = duplicationsOf(t)
	}
	var metas []string
	if err == nil && c.flagText("to") != "" {
		metas, _, err = c.otherCluster()
	}
	if err != nil {
		return nil, 0, err
	}
	as := c.flagText("as")
	named := func(d setting.Duplication) bool {
		return (metas == nil || sameServers(d.Metas, metas)) && (as == "" || d.Table == as)
	}
	switch at = slices.IndexFunc(all, named); {
	case len(all) == 0:
		err = &refusal{code: "NOT_FOUND", what: "table " + quoted(t.Name) + " is sent nowhere", try: "dup add begins it", exit: ExitNotFound}
	case at < 0:
		err = &refusal{code: "NOT_FOUND", what: "table " + quoted(t.Name) + " is not sent there", try: "dup ls shows where it is sent", exit: ExitNotFound}
	case slices.ContainsFunc(all[at+1:], named):
		err = usagef("the table is sent to several; say which with --to and --as, as dup ls shows them")
	}
	return all, at, err
}

func runPauseDup(act string, paused bool) func(context.Context, *verbRun) error {
	return func(ctx context.Context, c *verbRun) error {
		return c.onDuplication(ctx, act, func(all []setting.Duplication, i int) []setting.Duplication {
			all[i].Paused = paused
			return all
		})
	}
}

func runRemoveDup(ctx context.Context, c *verbRun) error {
	return c.onDuplication(ctx, "end the sending of", func(all []setting.Duplication, i int) []setting.Duplication { return slices.Delete(all, i, i+1) })
}

// sureAfter is how long all shards must report continuously that they are drained. It allows time
// for the setting that denies writes to reach every server, so that a newly elected leader denies
// them too.
const sureAfter = 3 * time.Second

// runSwitchDup checks both clusters before it changes either, because a switch that stops halfway
// leaves clients with nowhere to write. A dry run checks only the local one.
func runSwitchDup(ctx context.Context, c *verbRun) error {
	if err := checkCerts(c.flagText("certs")); err != nil {
		return err
	}
	table := c.text(0)
	var d setting.Duplication
	var t admin.Table
	look := func(ctx context.Context, a *admin.Admin) (p plan, err error) {
		all, at, err := c.findDuplication(ctx, a, &t)
		if err == nil {
			d = all[at]
			p = plan{act: fmt.Sprintf("deny writes to table %s, and let %s take over", quoted(table), strings.Join(d.Metas, ",")), object: table}
			err = checkHandOver(&t, &d)
		}
		return p, err
	}
	return c.changeFor(ctx, jobWait, look, func(ctx context.Context, a *admin.Admin) error {
		there, err := c.reachOther(ctx, a, &d)
		if err != nil {
			return &refusal{
				code: "UNAVAILABLE", what: "the other cluster cannot take over, and nothing was changed: " + err.Error(),
				try: "dup ls shows how far it is behind", exit: failureOf(err, c.verb).Exit,
			}
		}
		defer there.Close()
		if err := c.switchOver(ctx, a, admin.New(there), &d); err != nil {
			return &refusal{
				code: "UNAVAILABLE", what: fmt.Sprintf("the switch is not finished, and table %s may deny writes: %v", quoted(table), err),
				try: "dup switch again goes on; envs del " + setting.DenyClients + " --table " + asWord(table) + " gives it up", exit: exitHalfDone(err),
			}
		}
		back := ", and sends changes back"
		if d.ToPegasus() {
			back = ""
		}
		return c.done(render.Summary{Text: fmt.Sprintf("table %s of %s has all writes and takes over%s; let the clients go there", quoted(d.Table), strings.Join(d.Metas, ","), back)})
	})
}

// checkHandOver returns what keeps the local table t from becoming the standby of d.
func checkHandOver(t *admin.Table, d *setting.Duplication) error {
	if d.Paused {
		return usagef("it is paused; dup resume goes on")
	}
	if l, _ := setting.ParseBulkLoad(t.Envs[setting.BulkLoadName]); l.Running() { // denying writes does not stop it
		return &refusal{code: "BUSY", what: "a bulk load is running, and would overwrite what clients write there", try: "bulk_load status shows how far it is", exit: ExitBusy}
	}
	// A table has one rule of denial. Replacing an operator's could let clients read again.
	if rule := t.Envs[setting.DenyClients]; rule != "" && rule != denyWrites {
		return &refusal{code: "DENIAL_SET", what: "the table denies clients by the rule " + rule + ", which a switch would replace",
			try: "envs set " + setting.DenyClients + " " + denyWrites + " --table " + asWord(t.Name) + ", then dup switch again", exit: ExitFailed}
	}
	return nil
}

// exitHalfDone is the exit status of a command that err has stopped after it may have changed something.
func exitHalfDone(err error) int {
	if isCanceled(err) {
		return ExitInterrupted
	}
	return ExitInDoubt
}

// reachOther connects to the other cluster and checks that its table can take over. Unless there
// is an error, the caller closes conn.
func (c *verbRun) reachOther(ctx context.Context, here *admin.Admin, d *setting.Duplication) (conn *client.Client, err error) {
	cert := c.session.Cert
	if c.flagText("to") != "" {
		if _, cert, err = c.otherCluster(); err != nil {
			return nil, err
		}
	}
	err = c.brief(ctx, func(ctx context.Context) error {
		if conn, err = c.openOther(ctx, d, cert); err != nil {
			return err
		}
		if d.ToPegasus() {
			_, err = conn.Table(d.Table).Partitions(ctx)
		} else {
			_, _, err = c.planTakeOver(ctx, here, admin.New(conn), d)
		}
		if err != nil {
			return errors.Join(err, conn.Close())
		}
		return nil
	})
	return conn, err
}

// switchOver performs a planned failover. It waits until the lag is small, denies writes here,
// waits until the remaining changes have been sent, and only then enables writes on the other side
// and sets up duplication back. The first wait keeps the write outage short. The last step is
// skipped for Apache Pegasus.
//
// Nothing is rolled back after an error, so the table may be left denying writes. Every step is
// idempotent, and running the command again completes the switch.
func (c *verbRun) switchOver(ctx context.Context, here, there *admin.Admin, d *setting.Duplication) error {
	if err := c.waitCaughtUp(ctx, here, d.ID); err != nil {
		return err
	}
	err := c.brief(ctx, func(ctx context.Context) error {
		t, err := here.GetTable(ctx, c.text(0)) // the wait may have been long
		if err := cmp.Or(err, checkHandOver(&t, d)); err != nil {
			return err
		}
		return here.SetEnvs(ctx, t.Name, map[string]string{setting.DenyClients: denyWrites})
	})
	if err == nil {
		err = c.waitDrainedTo(ctx, here, d.ID)
	}
	if err != nil || d.ToPegasus() {
		return err
	}
	return c.brief(ctx, func(ctx context.Context) error { return c.takeOver(ctx, here, there, d) })
}

// closeBehind is the lag below which a switch denies writes: clients wait for what is left to send.
const closeBehind = 5 * time.Second

// waitCaughtUp waits until every shard has finished its copy, sends without an error and lags by
// less than closeBehind. Nothing has been changed yet, so it is safe to interrupt.
func (c *verbRun) waitCaughtUp(ctx context.Context, a *admin.Admin, id uint64) error {
	return c.until(ctx, "waiting until the other cluster is close behind; writes go on", func(ctx context.Context) bool {
		all, err := c.duplications(ctx, a)
		sum := all[id]
		return err == nil && sum.Whole && sum.State == ops.DuplicationFollows && sum.Error == "" && sum.BehindMS < closeBehind.Milliseconds()
	})
}

// waitDrainedTo waits until all shards have reported for sureAfter that their last write is sent.
// Any poll that fails or misses a shard starts that period anew.
func (c *verbRun) waitDrainedTo(ctx context.Context, a *admin.Admin, id uint64) error {
	var since time.Time
	return c.until(ctx, "waiting until the last write is sent", func(ctx context.Context) bool {
		all, err := c.duplications(ctx, a)
		if sum := all[id]; err != nil || !sum.Whole || !sum.Drained {
			since = time.Time{}
			return false // a node may be restarting
		}
		if since.IsZero() {
			since = time.Now()
		}
		return time.Since(since) > sureAfter
	})
}

// planTakeOver reads the table in the other cluster, and returns it with the duplications that it
// is to have after the switch. An existing duplication back to this table is kept, because a new
// one would begin with a full copy. It fails if an operator has paused that one or denied writes.
func (c *verbRun) planTakeOver(ctx context.Context, here, there *admin.Admin, d *setting.Duplication) (t admin.Table, all []setting.Duplication, err error) {
	if t, err = there.GetTable(ctx, d.Table); err == nil {
		all, err = duplicationsOf(&t)
	}
	if err != nil {
		return t, nil, err
	}
	if v, _ := setting.Parse(t.Envs); v.Deny.Writes && t.Envs[setting.DenyClients] != denyWrites {
		return t, nil, fmt.Errorf("the table there denies writes by the rule %s; run envs del %s there", t.Envs[setting.DenyClients], setting.DenyClients)
	}
	back := setting.Duplication{ID: rand.Uint64() | 1, Metas: c.session.cluster(here).MetaServers(ctx), Table: c.text(0), Certs: c.flagText("certs")}
	switch i := indexOfDestination(all, back); {
	case i < 0:
		all = append(all, back)
	case all[i].Paused:
		err = errors.New("the duplication back to this cluster is paused; run dup resume there")
	}
	return t, all, err
}

// takeOver lets the other cluster accept writes, and then has it send them here. Writes between the
// two steps are not lost, because a new duplication begins with a full copy. The table is read
// again, since the waits before may have been long.
func (c *verbRun) takeOver(ctx context.Context, here, there *admin.Admin, d *setting.Duplication) error {
	t, all, err := c.planTakeOver(ctx, here, there, d)
	if err == nil && t.Envs[setting.DenyClients] == denyWrites {
		_, err = there.DelEnvs(ctx, d.Table, setting.DenyClients)
	}
	if err != nil || setting.DuplicationsText(all) == t.Envs[setting.DuplicateTo] {
		return err
	}
	return setDuplications(ctx, there, &t, all)
}

// indexOfDestination finds the duplication that goes to the same cluster and table as d, or is -1.
func indexOfDestination(all []setting.Duplication, d setting.Duplication) int {
	return slices.IndexFunc(all, func(o setting.Duplication) bool { return o.Table == d.Table && sameServers(o.Metas, d.Metas) })
}

// sameServers reports whether two lists of meta servers have an address in common, which is taken
// to mean that they name the same cluster.
func sameServers(a, b []string) bool {
	return slices.ContainsFunc(a, func(addr string) bool { return slices.Contains(b, addr) })
}
