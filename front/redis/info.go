package redis

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv/setting"
)

// serveInfo tells what clients and health checks look for. Figures that Arion does not have are left out.
func serveInfo(s *session, args [][]byte) {
	sections := [][]string{
		{
			"Server", "redis_version:" + compatibleVersion, "redis_mode:standalone", "server_name:arion", "arion_version:" + version.Release,
			fmt.Sprint("uptime_in_seconds:", int64(time.Since(s.front.started)/time.Second)),
		},
		{"Clients", fmt.Sprint("connected_clients:", s.front.connected.Load())},
		{"Memory", "maxmemory:0", "maxmemory_policy:noeviction"},
		{"Persistence", "loading:0"},
		{"Stats", fmt.Sprint("total_connections_received:", s.front.lastID.Load())},
		{"Replication", "role:master"},
		{"Cluster", "cluster_enabled:0"},
	}
	asked := func(name string) bool {
		return len(args) == 1 || slices.ContainsFunc(args[1:], func(a []byte) bool {
			return is(a, strings.ToLower(name)) || is(a, "all") || is(a, "default") || is(a, "everything")
		})
	}
	var texts []string
	for _, lines := range sections {
		if asked(lines[0]) {
			texts = append(texts, "# "+strings.Join(lines, "\r\n")+"\r\n")
		}
	}
	s.out.Text(strings.Join(texts, "\r\n"))
}

// parameters are what CONFIG GET shows: those of Redis's settings that tools ask for, with the values
// that come closest to what Arion does.
var parameters = [][2]string{
	{"appendonly", "yes"}, {"databases", strconv.Itoa(setting.MaxRedisDatabase + 1)}, {"maxmemory", "0"},
	{"maxmemory-policy", "noeviction"}, {"save", ""}, {"timeout", "0"},
}

var serveConfig = subcommands("config", map[string]subcommand{"get": {-3, func(s *session, args [][]byte) {
	found := slices.DeleteFunc(slices.Clone(parameters), func(p [2]string) bool {
		return !slices.ContainsFunc(args[2:], func(pattern []byte) bool { return matches(bytes.ToLower(pattern), []byte(p[0])) })
	})
	s.out.Map(len(found))
	for _, p := range found {
		s.out.String(p[0])
		s.out.String(p[1])
	}
}}})

var serveCommandPart = subcommands("command", map[string]subcommand{
	"count":   {2, func(s *session, _ [][]byte) { s.out.Int(int64(len(commands))) }},
	"info":    {-2, serveCommandInfo},
	"list":    {2, serveCommandList},
	"getkeys": {-3, serveGetKeys},
})

func serveCommand(s *session, args [][]byte) {
	if len(args) > 1 {
		serveCommandPart(s, args)
	} else {
		describeAll(s)
	}
}

func describeAll(s *session) {
	s.out.Array(len(commands))
	for _, c := range commands {
		c.describe(&s.out)
	}
}

func serveCommandInfo(s *session, args [][]byte) {
	if len(args) == 2 {
		describeAll(s)
		return
	}
	const maxNames = 10_000 // the reply is far longer than the command
	if len(args) > maxNames {
		s.out.Error("ERR too many names for one reply")
		return
	}
	s.out.Array(len(args) - 2)
	for _, name := range args[2:] {
		if c := findCommand(name); c != nil {
			c.describe(&s.out)
		} else {
			s.out.Null()
		}
	}
}

func serveCommandList(s *session, _ [][]byte) {
	s.out.Array(len(commands))
	for _, c := range commands {
		s.out.String(c.name)
	}
}

func serveGetKeys(s *session, args [][]byte) {
	args = args[2:]
	switch c := findCommand(args[0]); {
	case c == nil:
		s.out.Error("ERR Invalid command specified")
	case c.step == 0:
		s.out.Error("ERR The command has no key arguments")
	case !c.takes(len(args)):
		s.out.Error("ERR Invalid number of arguments specified for command")
	default:
		keys := [][]byte{args[1]}
		for i := 1 + c.step; c.last < 0 && i < len(args); i += c.step {
			keys = append(keys, args[i])
		}
		writeStrings(&s.out, keys)
	}
}

// describe writes the entry of COMMAND: name, arity, flags, and first key, last key and step. The
// categories, tips, key specifications and subcommands that follow are empty.
func (c *command) describe(w *resp.Writer) {
	var flags []string
	switch {
	case c.op.Write():
		flags = append(flags, "write")
	case c.op != 0:
		flags = append(flags, "readonly")
	}
	if c.is(noAuth) {
		flags = append(flags, "no_auth")
	}
	if c.is(noMulti) {
		flags = append(flags, "no_multi")
	}
	w.Array(10)
	w.String(c.name)
	w.Int(int64(c.arity))
	w.Set(len(flags))
	for _, f := range flags {
		w.Status(f)
	}
	w.Int(int64(min(c.step, 1)))
	w.Int(int64(c.last))
	w.Int(int64(c.step))
	for range 3 {
		w.Set(0)
	}
	w.Array(0)
}
