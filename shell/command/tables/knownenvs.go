package tables

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

func runKnownEnvs(_ context.Context, c *cli.Run) error {
	list := setting.All
	if len(c.Args) > 0 {
		s := setting.Find(c.Text(0))
		if s == nil {
			return unknownEnv(c.Text(0))
		}
		list = []setting.Setting{*s}
	}
	c.Columns("env", "values", "default", "meaning")
	for _, s := range list {
		c.Row(s.Name, s.Form, s.Default, s.Meaning)
	}
	return c.Done(render.Summary{Local: true})
}

// unknownEnv makes the error for a misspelt setting. It suggests a name that is at most three edits
// away, or one whose prefix, such as "replica.", was left out.
func unknownEnv(name string) error {
	best, distance := "", 4
	for _, s := range setting.All {
		if d := cli.EditDistance(name, s.Name); d < distance || strings.HasSuffix(s.Name, "."+name) {
			best, distance = s.Name, min(d, distance)
		}
	}
	advice := "envs list shows them all"
	if best != "" {
		advice = "did you mean " + best + "? " + advice
	}
	return &cli.UsageError{Text: "there is no env " + cli.Quoted(name), Try: advice}
}

// NormaliseEnv converts a duration with a unit, such as 7d, to the number that the servers expect for a table's
// setting. Any other value is returned as it is.
func NormaliseEnv(name, value string) string {
	s := setting.Find(name)
	switch {
	case s == nil:
	case name == setting.DefaultTTLName:
		if ttl, err := cli.Seconds(name, value); err == nil {
			return strconv.Itoa(int(ttl.Seconds()))
		}
	case strings.HasPrefix(s.Form, "seconds,"):
		return cli.InUnits(value, time.Second)
	case strings.HasPrefix(s.Form, "milliseconds"):
		return cli.InUnits(value, time.Millisecond)
	}
	return value
}

// checkEnvs validates table settings before they are sent. It also modifies envs; see NormaliseEnv.
func checkEnvs(envs map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(envs)) {
		if setting.Find(name) == nil {
			return unknownEnv(name)
		}
		envs[name] = NormaliseEnv(name, envs[name])
		if err := setting.Check(name, envs[name]); err != nil {
			return &cli.UsageError{Text: err.Error(), Try: "envs list " + name + " explains it"}
		}
	}
	return nil
}

// addEnv adds a setting, with a warning if that replaces another value.
func addEnv(c *cli.Run, envs map[string]string, name, value string) {
	if first, given := envs[name]; given && first != value {
		c.PrintWarnings([]string{cli.Overridden(name)})
	}
	envs[name] = value
}

func describeEnvs(envs map[string]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(envs)) {
		parts = append(parts, name+" = "+cli.Quoted(envs[name]))
	}
	return strings.Join(parts, ", ")
}
