package diagnose

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

func topFlags(f *pflag.FlagSet) {
	f.DurationP("interval", "i", 2*time.Second, "time between updates")
	f.IntP("times", "n", 0, "exit after this many updates; 0 = run until q or Ctrl-C")
}

// runTop takes a snapshot at every interval and shows the difference from the previous snapshot, so the first
// page appears only after one interval. A node that fails is marked in the output, but a failure of the meta
// servers stops the command.
func runTop(ctx context.Context, c *cli.Run) error {
	every := c.FlagDuration("interval")
	if every < 100*time.Millisecond {
		return cli.Usagef("--interval must be at least 100ms")
	}
	before, err := takeSnapshot(ctx, c)
	if err != nil {
		return err
	}
	times := c.FlagInt("times")
	ctx, stop := c.UntilQuit(ctx)
	defer stop()
	screen := NewScreen(c.Session.Printer)
	defer screen.close()
	if screen.data {
		c.Columns(append([]string{"time"}, LoadColumns...)...)
	}
	for n := 1; ; n++ {
		if err := cli.Sleep(ctx, every); err != nil {
			return c.Ended(err)
		}
		after, err := takeSnapshot(ctx, c)
		if err != nil {
			return c.Ended(err)
		}
		if err := ShowLoad(c, screen, before, after); err != nil {
			return err
		}
		if n == times {
			return c.Done(render.Summary{Local: true})
		}
		before = after
	}
}

// ShowLoad shows the load between two snapshots. It draws a page on screen for human-readable output, and
// emits result rows for machine-readable output.
func ShowLoad(c *cli.Run, screen *Screen, before, after *ops.Cluster) error {
	if printer := *c.Session.Printer; printer.People() {
		if printer.Screen != nil { // the window may have been resized
			printer.Width, _ = printer.Screen()
		}
		screen.Show(PageOf(printer, before, after))
		return nil
	}
	for _, l := range append(NodeLoads(before, after), tableLoads(before, after)...) {
		if err := c.Result.Row(append([]any{after.At.UTC().Truncate(time.Second)}, l.All()...)...); err != nil {
			return err
		}
	}
	return nil
}

func takeSnapshot(ctx context.Context, c *cli.Run) (now *ops.Cluster, err error) {
	err = c.AdministerFor(ctx, c.Session.Timeout+admin.ProbeTimeout, func(ctx context.Context, a *admin.Admin) error {
		now, err = a.Snapshot(ctx, admin.Detail{Metrics: true, Disks: true})
		return err
	})
	return now, err
}

// PageOf renders one screen of the "top" command: a list of the nodes, followed by a list of the tables. It
// redirects the given printer, which is a copy of the session's printer, to a buffer.
func PageOf(printer render.Printer, before, after *ops.Cluster) (title, text string) {
	var out bytes.Buffer
	printer.Out, printer.Err, printer.Terminal, printer.Quiet, printer.View = &out, &out, false, true, render.View{}
	printer.Pager = nil // the pager would receive the rows instead of Out
	if printer.Format != render.Wide {
		printer.Format = render.Table
	}
	width := printer.Width
	printer.Width = 0 // drop columns that do not fit, instead of switching to the vertical layout
	out.WriteString(fitting(&printer, width, optionalNodeColumns, func() { nodeTable(&printer, before, after) }))
	out.WriteString("\n" + fitting(&printer, width, optionalTableColumns, func() { tableTable(&printer, before, after) }))
	alive := 0
	for _, n := range after.Nodes {
		if n.Alive {
			alive++
		}
	}
	return fmt.Sprintf("arion top    %s    %d of %s alive, %s    q or Ctrl-C quits",
		after.At.Format(time.TimeOnly), alive, plural.Count(len(after.Nodes), "node"), plural.Count(len(after.Tables), "table")), out.String()
}

// Load is one row of top, for a node or a table. The fields of type any are nil if the value is unknown or
// does not apply, so that an unresponsive node does not appear idle.
type Load struct {
	kind, name, state             string
	leaders, replicas             int
	reads, writes, scans, failed  any
	readP99, writeP99             any
	cpu, memory, disk, bytes, lag any
	hottest, hottestByName        any
}

// LoadColumns are the column names of top's machine-readable output.
var LoadColumns = []string{"kind", "name", "state", "leaders", "replicas", "reads", "writes", "scans", "failed", "read_p99_ms", "write_p99_ms",
	"cpu_percent", "memory_bytes", "disk_free_bytes", "bytes", "hottest", "lag"}

// All returns the cells of the row in the order of LoadColumns.
func (l Load) All() []any {
	return []any{l.kind, l.name, cli.OrNil(l.state), l.leaders, l.replicas, l.reads, l.writes, l.scans, l.failed, l.readP99, l.writeP99,
		l.cpu, l.memory, l.disk, l.bytes, l.hottest, l.lag}
}

// NodeLoads returns the load of each node between two snapshots.
func NodeLoads(before, after *ops.Cluster) []Load {
	var all []Load
	measured := ops.NodeLoads(before, after)
	for i, n := range after.Nodes {
		m := measured[i]
		l := Load{kind: "node", name: n.Addr, state: n.State(), leaders: ops.Leaders(n.Replicas), replicas: len(n.Replicas),
			reads: rate(m.Reads), writes: rate(m.Writes), scans: rate(m.Scans), failed: rate(m.Failed),
			readP99: Milliseconds(m.ReadP99), writeP99: Milliseconds(m.WriteP99)}
		if !math.IsNaN(m.CPU) {
			l.cpu = int(math.Round(100 * m.CPU))
		}
		if !math.IsNaN(m.Memory) {
			l.memory = render.Size(m.Memory)
		}
		if n.Capacity > 0 {
			l.disk = render.Size(n.Free)
		}
		all = append(all, l)
	}
	return all
}

// rate converts a per-second value to a table cell. It returns nil if the value is unknown (NaN).
func rate(perSecond float64) any {
	if math.IsNaN(perSecond) {
		return nil
	}
	return render.Rate(perSecond)
}

// Milliseconds converts seconds to milliseconds, rounded to two decimal places. It returns nil if the value
// is NaN or infinite.
func Milliseconds(seconds float64) any {
	if math.IsNaN(seconds) || math.IsInf(seconds, 0) {
		return nil
	}
	return math.Round(seconds*1e5) / 100
}

// tableLoads returns one row for each table in the later snapshot. The rows are in the same order as the
// snapshot's tables; the function tableTable depends on this order. The "replicas" cell is the expected number
// of replicas of the shards that the nodes have reported, not the actual number.
func tableLoads(before, after *ops.Cluster) []Load {
	var all []Load
	sizes, requests, loads := ops.Sizes(after.Nodes), ops.RequestRates(before, after, "read", "write"), ops.TableLoads(before, after)
	for _, t := range after.Tables {
		m := loads[t.Name]
		l := Load{kind: "table", name: t.Name, replicas: len(sizes[t.ID]) * t.Replicas, reads: rate(m.Reads), writes: rate(m.Writes), scans: rate(m.Scans)}
		if index, most := requests[t.Name].Hottest(); most > 0 {
			l.hottest = fmt.Sprintf("%d.%d (%.0f/s)", t.ID, index, most)
			l.hottestByName = fmt.Sprintf("%s.%d (%.0f/s)", t.Name, index, most)
		}
		if size, told := sizes[t.ID]; told {
			sum := size.Total()
			l.leaders, l.bytes, l.lag = sum.Led, render.Size(sum.Bytes), sum.Lag
		}
		all = append(all, l)
	}
	return all
}

// The columns that top drops, in this order, when the screen is too narrow.
var (
	optionalNodeColumns = []string{"replicas", "failed", "disk_free", "memory", "scans", "cpu_percent", "leaders",
		"read_p99_ms", "write_p99_ms", "state"}
	optionalTableColumns = []string{"led", "lag", "shards", "scans", "bytes", "hottest"}
)

// fitting renders a table by calling draw. While the table is too wide, it drops the listed columns one at a
// time, until none is left to drop. It overwrites p.Out and p.View.Without.
func fitting(p *render.Printer, width int, less []string, draw func()) string {
	for gone := 0; ; gone++ {
		var out bytes.Buffer
		p.Out, p.View.Without = &out, less[:gone]
		draw()
		if width == 0 || gone == len(less) || Widest(out.String()) <= width {
			return out.String()
		}
	}
}

// Widest returns the width of the longest line of text.
func Widest(text string) int {
	most := 0
	for _, line := range strings.Split(text, "\n") {
		most = max(most, len([]rune(line)))
	}
	return most
}

// nodeTable renders the list of nodes for the "top" command. Like tableTable, it ignores write errors, because
// it writes to memory.
func nodeTable(p *render.Printer, before, after *ops.Cluster) {
	r := p.Begin(render.Shape{Columns: render.Columns("node", "state", "leaders", "replicas", "reads", "writes", "scans", "failed", "read_p99_ms", "write_p99_ms", "cpu_percent", "memory", "disk_free")})
	for _, l := range NodeLoads(before, after) {
		_ = r.Row(l.name, l.state, l.leaders, l.replicas, l.reads, l.writes, l.scans, l.failed, l.readP99, l.writeP99, l.cpu, l.memory, l.disk)
	}
	_ = r.Done(render.Summary{})
}

func tableTable(p *render.Printer, before, after *ops.Cluster) {
	r := p.Begin(render.Shape{Columns: render.Columns("table", "shards", "led", "reads", "writes", "scans", "hottest", "bytes", "lag")})
	sizes := ops.Sizes(after.Nodes)
	for i, l := range tableLoads(before, after) {
		_ = r.Row(l.name, len(sizes[after.Tables[i].ID]), l.leaders, l.reads, l.writes, l.scans, l.hottestByName, l.bytes, l.lag)
	}
	_ = r.Done(render.Summary{})
}
