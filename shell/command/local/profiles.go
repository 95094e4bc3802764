package local

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
)

// ProfileVerbs returns the commands that manage profiles, which are saved connection settings for named
// clusters.
func ProfileVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "ctx add <context> <metas>", Short: "save a cluster's addresses as a named profile",
			Example: "ctx add local 127.0.0.1:34601 --default_table temp\nctx add prod 10.0.0.1:34601,10.0.0.2:34601 --client_cert certs/clients/ada",
			Min:     2, Max: 2, Flags: ctxFlags, Run: runCtxAdd, Related: []string{"ctx use", "ctx list"},
		}, {
			Use: "ctx use <context>", Short: "switch to a saved profile, in this shell and in future sessions",
			Example: "ctx use local\nctx use prod",
			Min:     1, Max: 1, Run: runCtxUse,
		}, {
			Use: "ctx list", Short: "list the saved profiles",
			Example: "ctx list\nctx list -o json",
			Run:     runCtxList,
		}, {
			Use: "ctx remove <context>", Short: "delete a saved profile",
			Example: "ctx remove local\nctx remove prod",
			Min:     1, Max: 1, Run: runCtxRemove,
		}, {
			Use:     "cc <context>",
			Short:   "switch this shell to another cluster, given as a profile name or a list of meta servers",
			Example: "cc local\ncc 127.0.0.1:34601",
			Min:     1, Max: 1, Run: runSwitch, Related: []string{"ctx use"},
		}, {
			Use: "config show", Short: "show the settings of this shell; --origin also shows where each one comes from",
			Example: "config show\nconfig show --origin",
			Flags:   configFlags, Run: runConfigShow,
		},
	}
}

func ctxFlags(f *pflag.FlagSet) {
	f.String("default_table", "", "default table")
	f.String("default_timeout", "", "timeout for each command, such as 10s")
	f.String("default_output", "", "default output format")
	f.Bool("default_strict", false, "enable --strict for imports and for filtered updates and deletes")
	f.String("client_cert", "", "directory of the client certificate to connect with, as created by arion cert client")
	f.String("pin_cluster_id", "", "send requests only to the cluster with this id, as shown by cluster info")
}

// runCtxAdd saves or replaces a profile without contacting its cluster. It validates the timeout and output
// format now, because future shells will start with them.
func runCtxAdd(_ context.Context, c *cli.Run) error {
	p := &profile.Profile{
		Name: c.Text(0), Metas: strings.Split(c.Text(1), ","), Table: c.FlagText("default_table"),
		Timeout: c.FlagText("default_timeout"), Output: c.FlagText("default_output"),
		Cert: absolute(c.FlagText("client_cert")), Strict: c.FlagOn("default_strict"),
	}
	if c.Flags.Changed("pin_cluster_id") {
		id, err := cli.ParseClusterID("--pin_cluster_id", c.FlagText("pin_cluster_id"))
		if err != nil {
			return err
		}
		p.ClusterID = id
	}
	if p.Timeout != "" {
		d, err := cli.ParseDuration(p.Timeout)
		if err != nil {
			return err
		}
		p.Timeout = d.String() // store it with an explicit unit
	}
	if p.Output != "" {
		if _, err := render.ParseFormat(p.Output); err != nil {
			return cli.Usagef(err.Error())
		}
	}
	if err := c.Session.Profiles.Put(p); err != nil {
		return err
	}
	// the prompt shows this profile's name, so apply the new settings
	if used := c.Session.Profile; used != nil && used.Name == p.Name {
		c.Session.Adopt(p)
	}
	return c.Ok()
}

func runCtxUse(_ context.Context, c *cli.Run) error {
	p, err := c.SavedProfile(c.Text(0))
	if err != nil {
		return err
	}
	if err := c.Session.Profiles.Use(p.Name); err != nil {
		return err
	}
	c.Session.Adopt(p)
	return c.Ok()
}

// absolute converts path to an absolute path, so that it stays valid in shells started from other
// directories. An empty path is returned unchanged.
func absolute(path string) string {
	if full, err := filepath.Abs(path); err == nil && path != "" {
		return full
	}
	return path
}

// runSwitch switches this session, but not future sessions, to another cluster. An argument that contains a
// colon is a list of addresses, to which the shell connects without credentials.
func runSwitch(_ context.Context, c *cli.Run) error {
	name := c.Text(0)
	if strings.Contains(name, ":") {
		c.Session.Adopt(&profile.Profile{Name: name, Metas: strings.Split(name, ",")})
		c.Session.Profile = nil
		return c.Ok()
	}
	p, err := c.SavedProfile(name)
	if err != nil {
		return err
	}
	c.Session.Adopt(p)
	return c.Ok()
}

func runCtxList(_ context.Context, c *cli.Run) error {
	all, used, err := c.Session.Profiles.List()
	if err != nil {
		return err
	}
	c.Columns("context", "used", "meta", "table", "timeout", "output", "cert", "cluster_id")
	for _, p := range all {
		var pin any
		if p.ClusterID != 0 {
			pin = strconv.FormatInt(p.ClusterID, 10) // a string, because JSON tools would round the number
		}
		c.Row(p.Name, p.Name == used, p.Metas, cli.OrNil(p.Table), cli.OrNil(p.Timeout), cli.OrNil(p.Output),
			cli.OrNil(p.Cert), pin)
	}
	return c.Done(render.Summary{Local: true})
}

func runCtxRemove(_ context.Context, c *cli.Run) error {
	if p, _ := c.Session.Profiles.Lookup(c.Text(0)); p == nil || p.Name != c.Text(0) {
		_, err := c.SavedProfile(c.Text(0)) // returns a descriptive error
		return err
	}
	if err := c.Session.Profiles.Remove(c.Text(0)); err != nil {
		return err
	}
	return c.Ok()
}

func configFlags(f *pflag.FlagSet) { f.Bool("origin", false, "show where each setting comes from") }

func runConfigShow(_ context.Context, c *cli.Run) error {
	s := c.Session
	name := "-"
	if s.Profile != nil {
		name = s.Profile.Name
	}
	strict, origin := s.Strictness()
	s.Origins.Set("strict", origin)
	settings := []struct{ name, value string }{
		{"context", name}, {"meta", strings.Join(s.Metas, ",")}, {"table", cmp.Or(s.Table, "-")}, {"cert", cmp.Or(s.Cert, "-")}, {"timeout", s.Timeout.String()},
		{"output", string(s.Printer.Format)}, {"bytes", string(s.Printer.Bytes)}, {"quiet", fmt.Sprint(s.Printer.Quiet)},
		{"yes", fmt.Sprint(s.Yes)}, {"enabled", fmt.Sprint(s.Enabled)}, {"profiles", cmp.Or(s.Profiles.Path, "-")},
		{"history", cmp.Or(os.Getenv("ARION_HISTORY"), "-")}, {"strict", fmt.Sprint(strict)},
	}
	if s.ClusterID != 0 {
		settings = append(settings, struct{ name, value string }{"cluster-id", fmt.Sprint(s.ClusterID)})
	}
	columns := []string{"setting", "value"}
	if c.FlagOn("origin") {
		columns = append(columns, "origin")
	}
	c.Columns(columns...)
	for _, x := range settings {
		row := []any{x.name, x.value, cmp.Or(s.Origins[x.name], "default")}
		c.Row(row[:len(columns)]...)
	}
	return c.Done(render.Summary{Local: true})
}
