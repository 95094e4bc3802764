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
	"net"
	"path/filepath"
	"slices"
	"strings"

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
			use: "dup move <table> <metas>", short: "name other meta servers of the cluster that a table is sent to; nothing is copied anew",
			example: "dup move temp 10.0.1.4:34601,10.0.1.5:34601 --dry-run\ndup move temp 10.0.1.4:34601 --to 10.0.1.1:34601 --dry-run",
			min:     2, max: 2, flags: dupToFlag, run: runMoveDup, changes: true, related: []string{"dup ls"},
		}, {
			use: "dup switch <table>", short: "let the other cluster take over: deny writes here, wait until the last is there, send changes back",
			example: "dup switch temp --dry-run\ndup switch temp --to 10.0.1.1:34601 --dry-run",
			min:     1, max: 1, flags: dupSwitchFlags, run: runSwitchDup, changes: true, related: []string{"dup ls"},
		}, {
			use: "dup torn <table>", short: "on the receiving cluster: list the records of transactions that may have arrived in part",
			example: "dup torn temp\ndup torn temp -o json",
			min:     1, max: 1, run: inspect(runTornDup), related: []string{"dup ls", "dup switch"},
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
	f.Bool(keepLaterFlag, false, "do not compare the tables, and bring here what was written or deleted only there, or what a restore has undone")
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
		if indexOfDestination(c.withPresentMetas(ctx, a, all), d) >= 0 {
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
	case err == nil && olderThanRestored(&there, like):
		c.say("%s", laterWritesNote)
		return nil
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
	all, err := c.duplicationReports(ctx, a)
	return ops.SumDuplications(all), err
}

// duplicationReports is duplications shard by shard.
func (c *verbRun) duplicationReports(ctx context.Context, a *admin.Admin) (all []ops.Duplication, err error) {
	err = c.askReplicas(ctx, a, "replica.duplications", func(_ string, text []byte) error {
		var some []ops.Duplication
		err := json.Unmarshal(text, &some)
		all = append(all, some...)
		return err
	})
	return all, err
}

// withPresentMetas returns copies of duplications of the cluster a with the meta servers added that
// their senders have learnt of, as far as those answer. The copies are for finding and reaching a
// destination, and not to be written back.
func (c *verbRun) withPresentMetas(ctx context.Context, a *admin.Admin, all []setting.Duplication) []setting.Duplication {
	if len(all) == 0 {
		return nil
	}
	reports, _ := c.duplicationReports(ctx, a) // the addresses of the setting remain
	all = slices.Clone(all)
	for i := range all {
		all[i].Metas = presentMetas(&all[i], reports)
	}
	return all
}

// presentMetas returns the meta servers of d, followed by those that only reports name.
func presentMetas(d *setting.Duplication, reports []ops.Duplication) []string {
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
			to := strings.Join(d.Metas, ",")
			if sum.Metas != "" && !sameServers(d.Metas, strings.Split(sum.Metas, ",")) { // all were replaced
				to = sum.Metas
			}
			c.row(t.Name, to, d.Table, string(state), behind, sum.Shards, orNil(sum.Error))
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
	for _, flag := range []string{"to", "as"} {
		if c.flags.Changed(flag) && c.flagText(flag) == "" { // an unset variable must not select whichever there is
			return nil, 0, usagef("--" + flag + " is empty; for the only duplication of a table, leave it out")
		}
	}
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
	known := all
	if metas != nil && !slices.ContainsFunc(all, named) {
		known = c.withPresentMetas(ctx, a, all)
	}
	switch at = slices.IndexFunc(known, named); {
	case len(all) == 0:
		err = &refusal{code: "NOT_FOUND", what: "table " + quoted(t.Name) + " is sent nowhere", try: "dup add begins it", exit: ExitNotFound}
	case at < 0:
		err = &refusal{code: "NOT_FOUND", what: "table " + quoted(t.Name) + " is not sent there", try: "dup ls shows where it is sent", exit: ExitNotFound}
	case slices.ContainsFunc(known[at+1:], named):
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

// runMoveDup keeps the id of the duplication, and with it the cursors. Should the addresses be those of
// another cluster after all, the senders find another table there and copy anew.
func runMoveDup(ctx context.Context, c *verbRun) error {
	metas := strings.Split(c.text(1), ",")
	for _, addr := range metas {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return usagef(quoted(addr) + " is not an address such as 10.0.1.1:34601")
		}
	}
	return c.onDuplication(ctx, "use "+c.text(1)+" for the", func(all []setting.Duplication, i int) []setting.Duplication {
		all[i].Metas = metas
		return all
	})
}

func runRemoveDup(ctx context.Context, c *verbRun) error {
	return c.onDuplication(ctx, "end the sending of", func(all []setting.Duplication, i int) []setting.Duplication { return slices.Delete(all, i, i+1) })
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
