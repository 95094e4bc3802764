package duplication

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// DuplicateVerbs returns the commands that manage duplication, the asynchronous replication of tables to
// other clusters.
func DuplicateVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "dup add <table>", Short: "replicate all records and subsequent changes of a table to another cluster",
			Example: "dup add temp --to 10.0.1.1:34601,10.0.1.2:34601 --dry-run\ndup add temp --to 10.0.1.1:34601 --as temp_copy --dry-run\n" +
				"dup add temp --to 10.0.2.1:34601 --pegasus_id 2 --no_copy --dry-run",
			Aliases: []string{"add_dup", "duplication add"}, Min: 1, Max: 1, Flags: dupFlags, Run: runAddDup, Changes: true, Related: []string{"dup ls", "dup switch"},
		}, {
			Use: "dup ls [table]", Short: "list the duplications and their lag",
			Example: "dup ls\ndup ls temp -o json",
			Aliases: []string{"query_dup", "dups", "dup list", "duplication list", "duplication query"}, Max: 1, Run: cli.Inspect(runListDups),
		}, {
			Use:     "dup pause <table>",
			Short:   "pause a duplication; if it is paused for more than 12 hours, resuming copies the whole table again",
			Example: "dup pause temp --dry-run\ndup pause temp --to 10.0.1.1:34601 --dry-run",
			Aliases: []string{"pause_dup", "duplication pause"}, Min: 1, Max: 1, Flags: dupToFlag,
			Run: runPauseDup("pause sending", true), Changes: true,
		}, {
			Use: "dup resume <table>", Short: "resume a paused duplication",
			Example: "dup resume temp --dry-run\ndup resume temp --to 10.0.1.1:34601 --dry-run",
			Aliases: []string{"start_dup", "duplication start"}, Min: 1, Max: 1, Flags: dupToFlag,
			Run: runPauseDup("resume sending", false), Changes: true,
		}, {
			Use: "dup rm <table>", Short: "remove a duplication; the other cluster keeps its copy",
			Example: "dup rm temp --dry-run\ndup rm temp --to 10.0.1.1:34601 --dry-run",
			Aliases: []string{"remove_dup", "duplication remove"}, Min: 1, Max: 1, Flags: dupToFlag, Run: runRemoveDup, Changes: true,
		}, {
			Use: "dup move <table> <metas>", Short: "change the addresses of the receiving cluster's meta servers, or confirm a new cluster",
			Example: "dup move temp 10.0.1.4:34601,10.0.1.5:34601 --dry-run\ndup move temp 10.0.1.4:34601 --to 10.0.1.1:34601 --dry-run",
			Min:     2, Max: 2, Flags: dupToFlag, Run: runMoveDup, Changes: true, Related: []string{"dup ls"},
		}, {
			Use: "dup switch <table>", Short: "switch over to the other cluster: deny writes here, wait until it has " +
				"caught up, and reverse the duplication",
			Example: "dup switch temp --dry-run\ndup switch temp --to 10.0.1.1:34601 --dry-run",
			Min:     1, Max: 1, Flags: dupSwitchFlags, Run: runSwitchDup, Changes: true, Related: []string{"dup ls"},
		}, {
			Use:     "dup torn <table>",
			Short:   "on the receiving cluster: list the records of transactions that may have arrived only partially",
			Example: "dup torn temp\ndup torn temp -o json",
			Min:     1, Max: 1, Run: cli.Inspect(runTornDup), Related: []string{"dup ls", "dup switch"},
		},
	}
}

func dupToFlag(f *pflag.FlagSet) {
	f.String("to", "", "meta servers of the other cluster, or the name of a saved profile")
	f.String("as", "", "name of the table in the other cluster, if it differs")
}

func dupFlags(f *pflag.FlagSet) {
	dupToFlag(f)
	f.String("certs", "",
		"directory under node.dir/certs on the sending servers that holds a certificate for the other cluster")
	f.Int("pegasus_id", 0, "if the other cluster is Apache Pegasus: the id of this cluster in its [duplication-group]")
	f.Bool("no_copy", false, "with --pegasus_id: send only new changes, because the other cluster already has the records")
	f.String("name", "", "name of the duplication; Aerospike clients use it as the datacenter name")
	f.String("xdr_filter", "",
		"with --name, for the bins model: send only records that match this base64-encoded Aerospike expression")
}

func dupSwitchFlags(f *pflag.FlagSet) {
	dupToFlag(f)
	f.String("certs", "",
		"directory under node.dir/certs on the other cluster's servers that holds a certificate for this cluster")
	f.Bool("keep_later_writes", false, "do not compare the tables; copy back writes and deletes that only the other "+
		"cluster has, including those undone here by a restore")
}

// otherCluster resolves --to, which is a profile name or a list of meta servers. It returns the other cluster's
// meta servers and the credentials that the shell uses to connect to them. For a profile, the credentials are
// the profile's certificate and cluster id. For a list, they are the session's certificate. The flag --certs
// does not affect them, because it selects the certificate for the sending servers, not for the shell.
func otherCluster(c *cli.Run) (metas []string, proof cli.Proof, err error) {
	to := c.FlagText("to")
	if to == "" {
		return nil, proof, cli.Usagef("name the other cluster with --to")
	}
	if p, err := c.Session.Profiles.Get(to); err == nil && p != nil {
		return p.Metas, cli.Proof{Cert: p.Cert, ClusterID: p.ClusterID}, nil
	}
	if !strings.Contains(to, ":") {
		return nil, proof, cli.Usagef(cli.Quoted(to) +
			" is neither an address such as 10.0.1.1:34601 nor a profile; run ctx list to see the profiles")
	}
	return strings.Split(to, ","), cli.Proof{Cert: c.Session.Cert}, nil
}

// runAddDup starts a duplication. A dry run checks only this cluster.
func runAddDup(ctx context.Context, c *cli.Run) error {
	metas, proof, err := otherCluster(c)
	if err != nil {
		return err
	}
	table, there := c.Text(0), strings.Join(metas, ",")
	to := admin.Destination{Metas: metas, Table: c.FlagText("as"), Certs: c.FlagText("certs"), PegasusID: c.FlagInt("pegasus_id"), NoCopy: c.FlagOn("no_copy")}
	to.Name = c.FlagText("name")
	to.Filter, err = base64.StdEncoding.DecodeString(c.FlagText("xdr_filter"))
	// an empty filter, as from an unset variable, would send every record
	if err != nil || (len(to.Filter) == 0 && c.Flags.Changed("xdr_filter")) {
		return cli.Usagef("--xdr_filter is not a base64-encoded expression")
	}
	var d admin.Duplication
	look := func(ctx context.Context, a *admin.Admin) (_ cli.Plan, err error) {
		d, err = a.PlanDuplication(ctx, table, to)
		return cli.Plan{Act: fmt.Sprintf("duplicate table %s to table %s on %s", cli.Quoted(table), cli.Quoted(d.To.Table),
			there), Unchecked: "the state of the other cluster"}, err
	}
	return c.Change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		if err := a.AddDuplication(ctx, d, otherOptions(c, to, proof)...); err != nil {
			return err
		}
		c.Say("%s", conflictNote(&to))
		return c.Done(render.Summary{Text: fmt.Sprintf("table %s is being duplicated to %s; dup ls shows the progress",
			cli.Quoted(table), there)})
	})
}

// conflictNote returns a note that explains what happens when both clusters write the same record.
func conflictNote(d *admin.Destination) string {
	if d.ToPegasus() {
		return "Apache Pegasus keeps the write that arrives last, so write each record in only one cluster at a time"
	}
	return "counters and conditional writes are exact only if each record is written in one cluster at a time; if " +
		"both clusters write a record, the later write wins"
}

// runListDups lists the duplications. The lag is left empty until a shard has reported it, since 0 would mean
// that the other cluster is fully up to date.
func runListDups(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	all, err := a.Duplications(ctx, c.Optional(0, ""))
	if err != nil {
		return err
	}
	if p := c.Session.Printer; p.Format == render.Plain || p.Format == render.CSV {
		// Scripts read these formats by column position, so cluster_id appears only if --columns requests it.
		defer func(former []string) { p.View.Without = former }(p.View.Without)
		p.View.Without = append(slices.Clone(p.View.Without), "cluster_id")
	}
	c.Columns("table", "to", "as", "state", "behind_seconds", "shards", "trouble", "+name", "+xdr_filter", "cluster_id")
	for _, d := range all {
		behind := any(nil)
		if d.Shards > 0 {
			behind = float64(d.Behind.Milliseconds()/100) / 10
		}
		clusterID := any(nil)
		if d.ClusterID != 0 {
			clusterID = fmt.Sprint(d.ClusterID) // a string, because JSON tools would round the number
		}
		c.Row(d.Table, strings.Join(d.Metas, ","), d.As, d.State, behind, d.Shards, cli.OrNil(d.Trouble),
			cli.OrNil(d.Name), cli.OrNil(base64.StdEncoding.EncodeToString(d.Filter)), clusterID)
		if len(d.Filter) > 0 {
			c.Say("table %s sends only the records that match a filter to %s", cli.Quoted(d.Table), cli.Quoted(d.Name))
		}
	}
	return c.Done(render.Summary{})
}

// onDuplication calls the "change" callback for one duplication of a table. The flags --to and --as select the
// duplication, and may be omitted if the table has only one. The "act" parameter is a verb phrase that describes
// the change to the user.
func onDuplication(ctx context.Context, c *cli.Run, act string, change func(context.Context, *admin.Admin, admin.Duplication) error) error {
	var d admin.Duplication
	look := func(ctx context.Context, a *admin.Admin) (_ cli.Plan, err error) {
		d, _, err = findDuplication(ctx, c, a)
		return cli.Plan{Act: fmt.Sprintf("%s changes of table %s to %s", act, cli.Quoted(c.Text(0)), strings.Join(d.To.Metas, ","))}, err
	}
	return c.Change(ctx, look, func(ctx context.Context, a *admin.Admin) error {
		if err := change(ctx, a, d); err != nil {
			return err
		}
		return c.Ok()
	})
}

// findDuplication returns the duplication that the flags select, and the credentials for connecting to its
// destination.
func findDuplication(
	ctx context.Context, c *cli.Run, a *admin.Admin,
) (d admin.Duplication, proof cli.Proof, err error) {
	for _, flag := range []string{"to", "as"} {
		if c.Flags.Changed(flag) && c.FlagText(flag) == "" { // an unset variable must not select an arbitrary duplication
			return d, proof, cli.Usagef("--" + flag + " is empty; omit it if the table has only one duplication")
		}
	}
	var metas []string
	proof.Cert = c.Session.Cert
	if c.Flags.Changed("to") {
		metas, proof, err = otherCluster(c)
	}
	if err == nil {
		d, err = a.FindDuplication(ctx, c.Text(0), metas, c.FlagText("as"))
	}
	return d, proof, err
}

func runPauseDup(act string, paused bool) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error {
		return onDuplication(ctx, c, act, func(ctx context.Context, a *admin.Admin, d admin.Duplication) error {
			return a.PauseDuplication(ctx, d, paused)
		})
	}
}

// runMoveDup changes the addresses of the meta servers of a duplication's destination. Its argument may also
// be a profile, which supplies the credentials for identifying that cluster.
func runMoveDup(ctx context.Context, c *cli.Run) error {
	metas, proof := strings.Split(c.Text(1), ","), cli.Proof{Cert: c.Session.Cert}
	if p, err := c.Session.Profiles.Get(c.Text(1)); err == nil && p != nil {
		metas, proof = p.Metas, cli.Proof{Cert: p.Cert, ClusterID: p.ClusterID}
	}
	for _, addr := range metas {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return cli.Usagef(cli.Quoted(addr) + " is not an address such as 10.0.1.1:34601")
		}
	}
	return onDuplication(ctx, c, "use "+c.Text(1)+" as the new addresses for the duplication that sends",
		func(ctx context.Context, a *admin.Admin, d admin.Duplication) error {
			return a.MoveDuplication(ctx, d, metas, otherOptions(c, d.To, proof)...)
		})
}

func runRemoveDup(ctx context.Context, c *cli.Run) error {
	return onDuplication(ctx, c, "permanently stop sending",
		func(ctx context.Context, a *admin.Admin, d admin.Duplication) error {
			return a.RemoveDuplication(ctx, d)
		})
}

// otherOptions returns the client options for connecting to the destination cluster of a duplication. The
// options contain only the given credentials, so the session's token and password are never sent to another
// cluster. If the destination is Apache Pegasus, the certificate is omitted.
func otherOptions(c *cli.Run, to admin.Destination, proof cli.Proof) []client.Option {
	if to.ToPegasus() {
		proof.Cert = ""
	}
	return c.Session.CommandOptions(proof)
}

// runSwitchDup switches a table over to the other cluster. A dry run checks only this cluster.
func runSwitchDup(ctx context.Context, c *cli.Run) error {
	o := admin.SwitchOptions{Certs: c.FlagText("certs"), KeepLaterWrites: c.FlagOn("keep_later_writes")}
	if err := o.Check(); err != nil {
		return err
	}
	var d admin.Duplication
	look := func(ctx context.Context, a *admin.Admin) (_ cli.Plan, err error) {
		var proof cli.Proof
		d, proof, err = findDuplication(ctx, c, a)
		o.There = otherOptions(c, d.To, proof)
		return cli.Plan{Act: fmt.Sprintf("deny writes to table %s, and let %s take over", cli.Quoted(c.Text(0)), strings.Join(d.To.Metas, ",")), Object: c.Text(0)}, cmp.Or(err, d.CheckSwitch())
	}
	return c.ChangeFor(ctx, cli.JobWait, look, func(ctx context.Context, a *admin.Admin) error {
		// created lazily, so that its rate is measured from the first record
		bar := sync.OnceValue(func() *cli.Progress { return c.Progress("records") })
		o.Compared = func(records int) { bar().Add(int64(records), 0) }
		metas, err := a.Switch(ctx, d, o)
		if bar().End(); err != nil {
			return err
		}
		back := ", and now sends its changes back"
		if d.To.ToPegasus() {
			back = ""
		}
		return c.Done(render.Summary{Text: fmt.Sprintf(
			"table %s on %s has received all writes and taken over%s; point the clients at that cluster",
			cli.Quoted(d.To.Table), strings.Join(metas, ","), back)})
	})
}

// runTornDup lists the records of transactions that a duplication may have delivered only partially.
func runTornDup(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	all, err := a.TornTransactions(ctx, c.Text(0))
	if err != nil {
		return err
	}
	column, show := "digest", func(digest []byte) any { return hex.EncodeToString(digest) }
	if len(all) > 0 && all[0].HashKeys {
		column, show = "hash_key", func(hashKey []byte) any { return hashKey }
	}
	c.Columns("transaction", column, "write", "all_named")
	unnamed := 0
	for _, t := range all {
		rows := func(write string, records [][]byte) {
			for _, digest := range records {
				c.Row(strconv.FormatUint(t.ID, 10), show(digest), write, t.AllNamed)
			}
		}
		rows("arrived", t.Arrived)
		rows("missing", t.Missing)
		if !t.AllNamed {
			unnamed++
		}
	}
	text := "no transactions have arrived partially"
	if len(all) > 0 {
		c.Exit = cli.ExitFailed
		text = fmt.Sprintf("transactions that may have arrived partially: %d; some of them may be complete", len(all))
	}
	if unnamed > 0 {
		text += fmt.Sprintf("\n%d of these transactions may have more missing writes, which cannot be listed because their keys are unknown",
			unnamed)
	}
	return c.Done(render.Summary{Text: text, Fields: []render.Field{{Name: "transactions", Value: len(all)}, {Name: "not_all_named", Value: unnamed}}})
}
