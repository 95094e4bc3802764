package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
)

// profileVerbs keep named clusters.
func profileVerbs() []verb {
	return []verb{
		{
			use: "ctx add <context> <metas>", short: "keep a cluster under a name",
			example: "ctx add local 127.0.0.1:34601 --default_table temp\nctx add prod 10.0.0.1:34601,10.0.0.2:34601 --client_cert certs/clients/ada",
			min:     2, max: 2, flags: ctxFlags, run: runCtxAdd, related: []string{"ctx use", "ctx list"},
		}, {
			use: "ctx use <context>", short: "go over to a kept cluster, here and in later shells",
			example: "ctx use local\nctx use prod",
			min:     1, max: 1, run: runCtxUse,
		}, {
			use: "ctx list", short: "list the kept clusters",
			example: "ctx list\nctx list -o json",
			run:     runCtxList,
		}, {
			use: "ctx remove <context>", short: "forget a kept cluster",
			example: "ctx remove local\nctx remove prod",
			min:     1, max: 1, run: runCtxRemove,
		}, {
			use: "cc <context>", short: "go over to another cluster, by its name or its meta servers, in this shell only",
			example: "cc local\ncc 127.0.0.1:34601",
			min:     1, max: 1, run: runSwitch, related: []string{"ctx use"},
		}, {
			use: "config show", short: "show the settings of this shell; --origin tells where each comes from",
			example: "config show\nconfig show --origin",
			flags:   configFlags, run: runConfigShow,
		},
	}
}

func ctxFlags(f *pflag.FlagSet) {
	f.String("default_table", "", "table to use")
	f.String("default_timeout", "", "longest time of one command, such as 10s")
	f.String("default_output", "", "output format")
	f.String("client_cert", "", "directory of the certificate to connect with, as `arion cert client` makes it")
	formerTLSFlags(f)
}

// runCtxAdd saves or replaces a profile without contacting its cluster. Its timeout and format are
// validated now, since later shells will start with them.
func runCtxAdd(_ context.Context, c *verbRun) error {
	if err := c.rejectFormerTLS(); err != nil {
		return err
	}
	p := &profile.Profile{
		Name: c.text(0), Metas: strings.Split(c.text(1), ","), Table: c.flagText("default_table"),
		Timeout: c.flagText("default_timeout"), Output: c.flagText("default_output"),
		Cert: absolute(c.flagText("client_cert")),
	}
	if p.Timeout != "" {
		d, err := parseDuration(p.Timeout)
		if err != nil {
			return err
		}
		p.Timeout = d.String() // with a unit
	}
	if p.Output != "" {
		if _, err := render.ParseFormat(p.Output); err != nil {
			return usagef(err.Error())
		}
	}
	if err := c.session.Profiles.Put(p); err != nil {
		return err
	}
	if used := c.session.Profile; used != nil && used.Name == p.Name { // the prompt names it
		c.session.Adopt(p)
	}
	return c.ok()
}

func runCtxUse(_ context.Context, c *verbRun) error {
	p, err := c.kept(c.text(0))
	if err != nil {
		return err
	}
	if err := c.session.Profiles.Use(p.Name); err != nil {
		return err
	}
	c.session.Adopt(p)
	return c.ok()
}

// absolute makes a path hold wherever a later shell is started.
func absolute(path string) string {
	if full, err := filepath.Abs(path); err == nil && path != "" {
		return full
	}
	return path
}

// kept returns the saved profile of that name. An unknown name is a usage error.
func (c *verbRun) kept(name string) (*profile.Profile, error) {
	if name == "" { // to the store that is the one in use
		return nil, usagef("the name of the context is empty; ctx list shows them")
	}
	p, err := c.session.Profiles.Get(name)
	if errors.Is(err, profile.ErrUnknown) {
		return nil, usagef(err.Error() + "; ctx list shows them")
	}
	if errors.Is(err, profile.ErrFormerTLS) {
		return nil, usagef(err.Error())
	}
	return p, err
}

// Adopt switches the session to the cluster of a profile. It drops the connections, the password or
// token, and the effect of enable, all of which were meant for the previous cluster. Session.Yes
// stays in force.
func (s *Session) Adopt(p *profile.Profile) {
	s.Close()
	s.Enabled = false
	s.Profile, s.Metas, s.Proof = p, p.Metas, Proof{Cert: p.Cert}
	s.names.forget()
	s.Table = p.Table
	s.Origins.set("context", "ctx use")
	s.Origins.set("meta", "profile "+p.Name)
	s.Origins.set("table", "profile "+p.Name)
	s.Origins.set("cert", "profile "+p.Name)
	if d, err := time.ParseDuration(p.Timeout); err == nil {
		s.Timeout = d
		s.Origins.set("timeout", "profile "+p.Name)
	}
}

// runSwitch changes the cluster of this session only. An argument with a colon is a list of
// addresses, which is used without credentials.
func runSwitch(_ context.Context, c *verbRun) error {
	name := c.text(0)
	if strings.Contains(name, ":") {
		c.session.Adopt(&profile.Profile{Name: name, Metas: strings.Split(name, ",")})
		c.session.Profile = nil
		return c.ok()
	}
	p, err := c.kept(name)
	if err != nil {
		return err
	}
	c.session.Adopt(p)
	return c.ok()
}

func runCtxList(_ context.Context, c *verbRun) error {
	all, used, err := c.session.Profiles.List()
	if err != nil {
		return err
	}
	c.columnsWithFormer([]string{"tls", "tls_key"}, "context", "used", "meta", "table", "timeout", "output", "cert")
	for _, p := range all {
		tls, key := formerTLSCells(p)
		c.row(p.Name, p.Name == used, p.Metas, orNil(p.Table), orNil(p.Timeout), orNil(p.Output), orNil(p.Cert), tls, key)
	}
	return c.done(render.Summary{Local: true})
}

func runCtxRemove(_ context.Context, c *verbRun) error {
	if p, _ := c.session.Profiles.Lookup(c.text(0)); p == nil || p.Name != c.text(0) {
		_, err := c.kept(c.text(0)) // which says why
		return err
	}
	if err := c.session.Profiles.Remove(c.text(0)); err != nil {
		return err
	}
	return c.ok()
}

// Origins says where each setting of a session comes from.
type Origins map[string]string

func (o *Origins) set(name, origin string) {
	if *o == nil {
		*o = Origins{}
	}
	(*o)[name] = origin
}

func configFlags(f *pflag.FlagSet) { f.Bool("origin", false, "show where each setting comes from") }

func runConfigShow(_ context.Context, c *verbRun) error {
	s := c.session
	name := "-"
	if s.Profile != nil {
		name = s.Profile.Name
	}
	settings := []struct{ name, value string }{
		{"context", name}, {"meta", strings.Join(s.Metas, ",")}, {"table", cmp.Or(s.Table, "-")}, {"cert", cmp.Or(s.Cert, "-")}, {"timeout", s.Timeout.String()},
		{"output", string(s.Printer.Format)}, {"bytes", string(s.Printer.Bytes)}, {"quiet", fmt.Sprint(s.Printer.Quiet)},
		{"yes", fmt.Sprint(s.Yes)}, {"enabled", fmt.Sprint(s.Enabled)}, {"profiles", cmp.Or(s.Profiles.Path, "-")},
		{"history", cmp.Or(os.Getenv("ARION_HISTORY"), "-")},
	}
	columns := []string{"setting", "value"}
	if c.flagOn("origin") {
		columns = append(columns, "origin")
	}
	c.columns(columns...)
	for _, x := range settings {
		row := []any{x.name, x.value, cmp.Or(s.Origins[x.name], "default")}
		c.row(row[:len(columns)]...)
	}
	return c.done(render.Summary{Local: true})
}
