package tables

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/internal/duration"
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

// unknownEnv returns the error for an unknown setting. It suggests a setting whose name is within an edit
// distance of three, or that matches once a prefix such as "replica." is added.
func unknownEnv(name string) error {
	best, distance := "", 4
	for _, s := range setting.All {
		if d := cli.EditDistance(name, s.Name); d < distance || strings.HasSuffix(s.Name, "."+name) {
			best, distance = s.Name, min(d, distance)
		}
	}
	advice := "envs list shows all settings"
	if best != "" {
		advice = "did you mean " + best + "? " + advice
	}
	return &cli.UsageError{Text: "unknown table setting " + cli.Quoted(name), Try: advice}
}

// checkEnvs validates table settings before they are sent. It also normalises durations in envs; see
// duration.InSetting.
func checkEnvs(envs map[string]string) error {
	if err := cli.CheckTTL(setting.DefaultTTLName, envs[setting.DefaultTTLName]); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(envs)) {
		if setting.Find(name) == nil {
			return unknownEnv(name)
		}
		envs[name] = duration.InSetting(name, envs[name])
		if err := setting.Check(name, envs[name]); err != nil {
			return &cli.UsageError{Text: err.Error(), Try: "envs list " + name + " describes the valid values"}
		}
	}
	return nil
}

// addEnv sets envs[name] to value, and warns if that overrides a different value given earlier.
func addEnv(c *cli.Run, envs map[string]string, name, value string) {
	if first, given := envs[name]; given && first != value {
		c.PrintWarnings(cli.Repeated(name))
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
