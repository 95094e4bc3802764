package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/shell"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/profile"
)

// errViolations makes a verifying run fail when it found something wrong.
var errViolations = errors.New("verification failed: reads did not match the writes; see above")

// newBench returns `arion bench`. The report goes to standard output and the progress lines to
// standard error, so that the JSON form can be piped.
func newBench() *cobra.Command {
	o := bench.Defaults()
	var metas, format string
	var quiet bool
	cmd := &cobra.Command{
		Use:   "bench --meta HOST:PORT[,…] --table T",
		Short: "Generate load and report throughput and latency",
		Long:  "Generates load through the Go client and reports throughput and latency.\n\nWorkloads:\n" + listWorkloads(),
		Example: "  arion bench --meta 127.0.0.1:34601 --table temp --workload load --records 1000000\n" +
			"  arion bench --meta 127.0.0.1:34601 --table temp --workload get --records 1000000 --duration 30s\n" +
			"  arion bench --meta 127.0.0.1:34601 --table temp --workload ycsb-a --rate 10000 --in-flight 1000",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := fromRoot(cmd, "ctx", "meta", "cluster-id", "table", "cert", "output", "quiet"); err != nil {
				return err
			}
			var err error
			if o.ClusterID, err = clusterIDOf(cmd); err != nil {
				return usageError{err}
			}
			o.Metas = splitList(metas)
			if err := o.Validate(); err != nil {
				return usageError{err}
			}
			if format != "table" && format != "json" {
				return usageError{fmt.Errorf("unknown output format %q; use table or json", format)}
			}
			if !quiet {
				o.Progress = os.Stderr
			}
			return runBench(o, format)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&metas, "meta", cmp.Or(os.Getenv(envOf("meta")), defaultMeta), "comma-separated meta servers (host:port)")
	f.StringVar(&o.Table, "table", os.Getenv(envOf("table")), "table to use (required)")
	f.StringVar(&o.Cert, "cert", os.Getenv(envOf("cert")), certHelp)
	f.String("cluster-id", "", clusterIDHelp)
	f.String("ctx", "", ctxHelp)
	f.StringVar(&o.Workload, "workload", o.Workload, "workload to run; see the list above")
	f.IntVar(&o.Records, "records", o.Records, "number of records in the key space; load writes each one once")
	f.IntVar(&o.SortKeys, "sort-keys", o.SortKeys, "records per hash key")
	f.Var(&o.Value, "value-size", "value size in bytes, or a range such as 64-1024")
	f.StringVar(&o.Distribution, "distribution", "",
		"key distribution: uniform, zipfian or latest; the default depends on the workload")
	f.IntVar(&o.Batch, "batch", o.Batch, "records per multi_get, range, batch_get or batch_set call")
	f.Float64Var(&o.ReadShare, "reads", o.ReadShare, "fraction of reads in the mixed workload, 0 to 1")
	f.IntVar(&o.Connections, "connections", o.Connections, "connections per server; concurrent calls are spread over them")
	f.IntVar(&o.InFlight, "in-flight", o.InFlight, "maximum number of concurrent calls")
	f.Float64Var(&o.Rate, "rate", o.Rate, "target operations per second (open loop); 0 runs a closed loop")
	f.DurationVar(&o.Warmup, "warmup", o.Warmup, "warm-up time before measuring")
	f.DurationVar(&o.Duration, "duration", o.Duration, "duration of the run; load runs until all records are written")
	f.IntVar(&o.Operations, "operations", o.Operations, "stop after this many operations; 0 means no limit")
	f.DurationVar(&o.TTL, "ttl", o.TTL, "TTL of the written records; 0 means no expiry")
	f.BoolVar(&o.Verify, "verify", o.Verify,
		"add a checksum and a sequence number to each value, and verify them on reads")
	f.Uint64Var(&o.Seed, "seed", o.Seed, "random seed")
	f.IntSliceVar(&o.ServerPIDs, "server-pid", nil, "process ids of the servers whose CPU usage should be reported")
	f.StringVar(&o.FsyncDir, "sync-dir", "", "also measure fsync latency in this directory")
	f.BoolVarP(&quiet, "quiet", "q", false, "do not print progress")
	f.StringVarP(&format, "output", "o", "table", "output format: table or json")
	return cmd
}

// fromRoot copies the named flags from the root command, so that `arion --meta X bench` means the
// same as `arion bench --meta X`. The subcommand's own flag wins. It rejects --user,
// which would otherwise be ignored silently, and then applies the selected profile.
func fromRoot(cmd *cobra.Command, names ...string) error {
	if cmd.Root().Flags().Changed("user") {
		return usageError{fmt.Errorf("%s does not support --user: use --cert", cmd.Name())}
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
	if err := applyProfile(cmd.Flags()); err != nil {
		return usageError{err}
	}
	return nil
}

// applyProfile sets the flags that say how to reach the cluster from the profile that the shell would use, unless the
// command line or the environment gives them. The table must always be named.
func applyProfile(flags *pflag.FlagSet) error {
	s := shellFlags{sets: []*pflag.FlagSet{flags}, ctx: flags.Lookup("ctx").Value.String()}
	p, err := s.chosen(&shell.Options{Profiles: profile.Default(), Origins: cli.Origins{}})
	if p == nil || err != nil {
		return err
	}
	err = flags.Set("meta", strings.Join(p.Metas, ","))
	if s.given("cert") == byNobody {
		err = cmp.Or(err, flags.Set("cert", p.Cert))
	}
	if flags.Lookup("cert").Value.String() == "" {
		err = cmp.Or(err, p.Check())
	}
	if s.given("cluster-id") == byNobody && p.ClusterID != 0 {
		err = cmp.Or(err, flags.Set("cluster-id", strconv.FormatInt(p.ClusterID, 10)))
	}
	return err
}

// clusterIDOf returns the id in the command's --cluster-id, or else in the environment, or else 0.
func clusterIDOf(cmd *cobra.Command) (int64, error) {
	const name = "cluster-id"
	if flags := cmd.Flags(); flags.Changed(name) {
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
