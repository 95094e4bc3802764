package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// DoneWithWarnings is like Done, but also reports warnings, for example about skipped data or guesses. In
// JSON output the warnings and their codes are members of the result.
func (c *Run) DoneWithWarnings(s render.Summary, warnings []warn.Warning) error {
	if f := c.Session.Printer.Format; len(warnings) > 0 && (f == render.JSON || f == render.JSONL && c.Result == nil) {
		s.Fields = append(s.Fields, render.Field{Name: "warnings", Value: warn.Texts(warnings)},
			render.Field{Name: "warning_codes", Value: warn.CodesOf(warnings)})
		return c.Done(s)
	}
	err := c.Done(s)
	c.PrintWarnings(warnings...)
	return err
}

// PrintWarnings writes warnings to standard error, even with --quiet, and records them for CheckStrict.
func (c *Run) PrintWarnings(warnings ...warn.Warning) {
	c.warned.add(warnings)
	c.Session.PrintWarnings(warnings...)
}

// PrintWarnings is like Run.PrintWarnings, for warnings that do not belong to a command.
func (s *Session) PrintWarnings(warnings ...warn.Warning) {
	for _, w := range warnings {
		line := []byte("warning: " + render.SafeText(w.String()))
		if s.Printer.Format == render.JSONL { // in JSONL mode, standard error contains only JSON objects
			line, _ = json.Marshal(map[string]string{"warning": w.Text, "warning_code": w.Code}) // cannot fail
			line = render.AppendSafeJSON(nil, line)
		}
		_, _ = fmt.Fprintf(s.Printer.Err, "%s\n", line)
	}
}

// warningLog records warnings. It is safe for concurrent use.
type warningLog struct {
	mu       sync.Mutex
	warnings []warn.Warning
}

func (l *warningLog) add(warnings []warn.Warning) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.warnings = append(l.warnings, warnings...)
}

func (l *warningLog) list() []warn.Warning {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.warnings)
}

// clusterSwitches is a client hook that collects a warning for each switch to another cluster. The client calls it
// from its own goroutines, so the warnings are printed later, at the end of a command.
type clusterSwitches struct{ warningLog }

var _ client.ClusterHook = (*clusterSwitches)(nil)

// OnClusterSwitch implements client.ClusterHook.
func (l *clusterSwitches) OnClusterSwitch(from, to int64) {
	w := warn.ClusterSwitched.Newf("switched from cluster %d to cluster %d, which now responds at the same addresses; "+
		"--cluster-id prevents this", from, to)
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.warnings, w) { // this bounds the list if the client alternates between clusters
		l.warnings = append(l.warnings, w)
	}
}

// take returns the collected warnings, and forgets them.
func (l *clusterSwitches) take() []warn.Warning {
	l.mu.Lock()
	defer l.mu.Unlock()
	warnings := l.warnings
	l.warnings = nil
	return warnings
}
