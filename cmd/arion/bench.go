package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/shell/cli"
)

// errViolations makes a verifying run fail when it found something wrong.
var errViolations = errors.New("reads contradict what was written, see above")

// newBench returns `arion bench`. The report goes to standard output and the progress lines to
// standard error, so that the JSON form can be piped. It reads no profile: load goes only to a
// cluster that a flag or ARION_META names, or to the default address of the onebox.
func newBench() *cobra.Command {
	o := bench.Defaults()
	var metas, format string
	var quiet bool
	cmd := &cobra.Command{
		Use:   "bench --meta HOST:PORT[,…] --table T",
		Short: "Drive load and report throughput and latencies",
		Long:  "Drives load through the Go client and reports throughput and latencies.\n\nWorkloads:\n" + listWorkloads(),
		Example: "  arion bench --meta 127.0.0.1:34601 --table temp --workload load --records 1000000\n" +
			"  arion bench --meta 127.0.0.1:34601 --table temp --workload get --records 1000000 --duration 30s\n" +
			"  arion bench --meta 127.0.0.1:34601 --table temp --workload ycsb-a --rate 10000 --in-flight 1000",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := fromRoot(cmd, "meta", "table", "cert", "output", "quiet"); err != nil {
				return err
			}
			var err error
			if o.ClusterID, err = clusterIDFromRoot(cmd); err != nil {
				return usageError{err}
			}
			o.Metas = splitList(metas)
			if err := o.Validate(); err != nil {
				return usageError{err}
			}
			if format != "table" && format != "json" {
				return usageError{fmt.Errorf("unknown output format %q; the choices are table and json", format)}
			}
			if !quiet {
				o.Progress = os.Stderr
			}
			return runBench(o, format)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&metas, "meta", cmp.Or(os.Getenv(envOf("meta")), defaultMeta), "meta servers, host:port, separated by commas")
	f.StringVar(&o.Table, "table", os.Getenv(envOf("table")), "table to use (required)")
	f.StringVar(&o.Cert, "cert", os.Getenv(envOf("cert")), certHelp)
	f.StringVar(&o.Workload, "workload", o.Workload, "see above")
	f.IntVar(&o.Records, "records", o.Records, "size of the key space; load writes each record once")
	f.IntVar(&o.SortKeys, "sort-keys", o.SortKeys, "records per hash key")
	f.Var(&o.Value, "value-size", "bytes of a value, or a range such as 64-1024")
	f.StringVar(&o.Distribution, "distribution", "", "uniform, zipfian or latest; empty = as the workload has it")
	f.IntVar(&o.Batch, "batch", o.Batch, "records of one multi_get, range, batch_get or batch_set")
	f.Float64Var(&o.ReadShare, "reads", o.ReadShare, "share of reads in mixed, 0 to 1")
	f.IntVar(&o.Connections, "connections", o.Connections, "connections to each server; the calls in flight are split among them")
	f.IntVar(&o.InFlight, "in-flight", o.InFlight, "calls waiting for an answer at once")
	f.Float64Var(&o.Rate, "rate", o.Rate, "operations per second of the open loop; 0 = closed loop")
	f.DurationVar(&o.Warmup, "warmup", o.Warmup, "time before the measurement")
	f.DurationVar(&o.Duration, "duration", o.Duration, "length of the run; load ends when all is written")
	f.IntVar(&o.Operations, "operations", o.Operations, "end after so many operations; 0 = no bound")
	f.DurationVar(&o.TTL, "ttl", o.TTL, "time to live of written records; 0 = none")
	f.BoolVar(&o.Verify, "verify", o.Verify, "write values with checksum and sequence, and check what is read")
	f.Uint64Var(&o.Seed, "seed", o.Seed, "seed of the random choices")
	f.IntSliceVar(&o.ServerPIDs, "server-pid", nil, "server processes whose CPU use is reported")
	f.StringVar(&o.FsyncDir, "sync-dir", "", "measure the latency of a sync in this directory; empty = do not")
	f.BoolVarP(&quiet, "quiet", "q", false, "no progress lines")
	f.StringVarP(&format, "output", "o", "table", "table or json")
	return cmd
}

// fromRoot copies the named flags from the root command, so that `arion --meta X bench` means the
// same as `arion bench --meta X`. The subcommand's own flag wins. It rejects --ctx and --user,
// which would otherwise be ignored silently.
func fromRoot(cmd *cobra.Command, names ...string) error {
	if root := cmd.Root().Flags(); root.Changed("ctx") || root.Changed("user") {
		return usageError{fmt.Errorf("%s takes neither --ctx nor --user: use --meta and --cert", cmd.Name())}
	}
	for _, name := range names {
		given := cmd.Root().Flags().Lookup(name)
		if given == nil || !given.Changed || cmd.Flags().Changed(name) {
			continue
		}
		if err := cmd.Flags().Set(name, given.Value.String()); err != nil {
			return usageError{err}
		}
	}
	return nil
}

// clusterIDFromRoot returns the id in the root command's --cluster-id, or else in the environment, or else 0.
func clusterIDFromRoot(cmd *cobra.Command) (int64, error) {
	const name = "cluster-id"
	if flags := cmd.Root().Flags(); flags.Changed(name) {
		return cli.ParseClusterID("--"+name, flags.Lookup(name).Value.String())
	}
	if text := os.Getenv(envOf(name)); text != "" {
		return cli.ParseClusterID(envOf(name), text)
	}
	return 0, nil
}

// garbagePercent is the load generator's default GOGC. Its live heap is about 1 MB, so Go would
// otherwise collect every 4 MB, or 7,000 gets. That is an eighth of their cost, which an
// application with a larger heap would not pay.
const garbagePercent = 400

// runBench runs the load and prints the report, also after a signal has cut the run short. Failed
// operations leave the exit status at 0, since they are expected while faults are injected. Only a
// violation found by --verify makes the command fail.
func runBench(o bench.Options, format string) error {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(garbagePercent)
	}
	report, err := bench.Run(untilSignal(), o)
	if err != nil {
		return err
	}
	write := report.WriteText
	if format == "json" {
		write = report.WriteJSON
	}
	if err := write(os.Stdout); err != nil {
		return err
	}
	if len(report.Violations) > 0 {
		return errViolations
	}
	return nil
}

func listWorkloads() string {
	var b strings.Builder
	for _, name := range bench.WorkloadNames() {
		fmt.Fprintf(&b, "  %-10s %s\n", name, bench.Describe(name))
	}
	return b.String()
}
