//go:build cgo && unix

package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/arionkv/arion/cmd/arion/dirformat"
	"github.com/arionkv/arion/cmd/arion/offline"
	"github.com/arionkv/arion/shell/render"
)

// errDamaged gives `offline verify` the exit status 1 after it has listed its findings.
var errDamaged = errors.New("the data directory has problems; see above")

func newOffline() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "offline",
		Short: "Inspect the data directory of a stopped node: records, log, verify",
		Long:  "Reads the data directory of a stopped node without modifying it.",
	}
	records, _ := newDump("records DIR", "Print the stored records", "  arion offline records data/onebox/replica1 --shard 1.0 --limit 10", (*offline.Node).Records)
	records.Long = "Prints the records in the storage engine's files. The most recent writes may be " +
		"missing,\nbecause they are only in the raft logs until the server next starts."
	log, o := newDump("log DIR", "Print the entries of the raft logs", "  arion offline log data/onebox/replica1 --shard 1.0 --from 100", (*offline.Node).Log)
	log.Flags().Uint64Var(&o.From, "from", 0, "first log index to print")
	cmd.AddCommand(records, log, newVerify())
	return cmd
}

// newDump returns a command that prints part of a node's directory with dump. It also returns the
// options that the flags are bound to, so that the caller can add further flags.
func newDump(use, short, example string, dump func(*offline.Node, offline.Options) error) (*cobra.Command, *offline.Options) {
	o := &offline.Options{Out: os.Stdout}
	var hex, escapeAll bool
	cmd := &cobra.Command{
		Use: use, Short: short, Example: example, Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			form := render.Quoted
			switch {
			case hex:
				form = render.Hex
			case escapeAll:
				form = render.EscapeAll
			}
			o.Quote = func(b []byte) string { return string(form.Append(nil, b)) }
			return onNode(args[0], func(n *offline.Node) error { return dump(n, *o) })
		},
	}
	f := cmd.Flags()
	shardFlag(f, &o.Shard)
	f.IntVar(&o.Limit, "limit", 0, "maximum number of items to print; 0 prints all")
	f.BoolVar(&o.JSON, "json", false, "print one JSON object per line")
	f.BoolVar(&hex, "hex", false, "print keys and values as hex:…")
	f.BoolVar(&escapeAll, "escape-all", false, "print every byte as \\xHH")
	return cmd, o
}

func newVerify() *cobra.Command {
	var shard string
	cmd := &cobra.Command{
		Use: "verify DIR", Short: "Read all data in the directory and report any damage",
		Example: "  arion offline verify data/onebox/replica1", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			return onNode(args[0], func(n *offline.Node) error {
				report, err := n.Verify(shard)
				if err != nil {
					return err
				}
				for _, p := range report.Problems {
					// A problem may quote damaged data, which must not reach the terminal as
					// control characters.
					fmt.Println("problem: " + render.SafeText(p))
				}
				fmt.Printf("%d replicas, %d records, %d log entries, %d problems\n", report.Replicas, report.Records, report.Entries, len(report.Problems))
				if len(report.Problems) > 0 {
					return errDamaged
				}
				return nil
			})
		},
	}
	shardFlag(cmd.Flags(), &shard)
	return cmd
}

func shardFlag(f *pflag.FlagSet, shard *string) {
	f.StringVar(shard, "shard", "", "read only this shard, given as table_id.shard; default: all shards")
}

// onNode runs f while no server can start in dir. A directory that cannot be opened is a usage
// error, so that scripts can tell a wrong path or a running node from damage.
func onNode(dir string, f func(*offline.Node) error) error {
	if err := dirformat.Check(dir); err != nil {
		return usageError{err}
	}
	n, err := offline.Open(dir)
	if err != nil {
		return usageError{err}
	}
	defer n.Close()
	return f(n)
}
