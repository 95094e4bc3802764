package redis

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/redis/glob"
	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/internal/version"
)

// serveInfo handles INFO. It reports the fields that clients, health checks and monitoring tools use, and
// omits statistics that Arion does not have.
func serveInfo(s *session, args [][]byte) {
	named := func(name string) bool {
		return slices.ContainsFunc(args[1:], func(a []byte) bool { return is(a, strings.ToLower(name)) })
	}
	all := len(args) == 1 || named("all") || named("default") || named("everything")
	sections := slices.DeleteFunc(s.front.sections(), func(lines []string) bool { return !all && !named(lines[0]) })
	if named("keyspace") {
		sections = append(sections, append([]string{"Keyspace"}, s.keyspaceLines(0)...))
	} else if all {
		sections = append(sections, append([]string{"Keyspace"}, s.keyspaceLines(keyspaceLife)...))
	}
	var texts []string
	for _, lines := range sections {
		texts = append(texts, "# "+strings.Join(lines, "\r\n")+"\r\n")
	}
	s.out.Text(strings.Join(texts, "\r\n"))
}

// sections returns the INFO sections that describe this server. Each section is a slice with the section name
// followed by its lines.
func (f *Front) sections() [][]string {
	var processed int64
	for i := range f.calls {
		processed += f.calls[i].total.Load()
	}
	return [][]string{
		{
			"Server", "redis_version:" + compatibleVersion, "redis_mode:standalone", "server_name:arion", "arion_version:" + version.Release,
			fmt.Sprint("arch_bits:", strconv.IntSize),
			fmt.Sprint("uptime_in_seconds:", int64(time.Since(f.started)/time.Second)),
		},
		{"Clients", fmt.Sprint("connected_clients:", f.connected.Load()), "blocked_clients:0"},
		slices.Concat([]string{"Memory"}, usedMemory(), []string{"maxmemory:0", "maxmemory_policy:noeviction"}),
		{"Persistence", "loading:0", "rdb_bgsave_in_progress:0", "aof_rewrite_in_progress:0"},
		{"Stats", fmt.Sprint("total_connections_received:", f.lastID.Load()), fmt.Sprint("total_commands_processed:", processed), "evicted_keys:0"},
		{"Replication", "role:master"},
		{"Cluster", "cluster_enabled:0"},
	}
}

// usedMemory returns the INFO lines for the resident memory of the process. Most of that memory is caches,
// which cover all tables on the server.
func usedMemory() (lines []string) {
	text, _ := os.ReadFile("/proc/self/statm")
	var virtual, resident int
	if _, err := fmt.Sscan(string(text), &virtual, &resident); err != nil {
		return nil
	}
	resident *= os.Getpagesize()
	for _, name := range []string{"used_memory", "used_memory_rss"} {
		lines = append(lines, fmt.Sprint(name, ":", resident), fmt.Sprintf("%s_human:%.2fM", name, float64(resident)/(1<<20)))
	}
	return lines
}

// parameters lists the settings that CONFIG GET returns. They are the Redis settings that tools commonly
// request, with the values that best describe Arion's behaviour.
var parameters = [][2]string{
	{"appendonly", "yes"}, {"databases", ""}, {"maxmemory", "0"},
	{"maxmemory-policy", "noeviction"}, {"save", ""}, {"timeout", "0"},
}

func serveConfigGet(s *session, args [][]byte) {
	found := slices.DeleteFunc(slices.Clone(parameters), func(p [2]string) bool {
		return !slices.ContainsFunc(args[2:], func(pattern []byte) bool { return glob.Match(bytes.ToLower(pattern), []byte(p[0])) })
	})
	s.out.Map(len(found))
	for _, p := range found {
		if p[0] == "databases" {
			p[1] = strconv.Itoa(s.databaseCount())
		}
		s.out.String(p[0])
		s.out.String(p[1])
	}
}

var commandCommands = subcommands{
	"count":   {2, func(s *session, _ [][]byte) { s.out.Int(int64(len(commands))) }},
	"info":    {-2, serveCommandInfo},
	"list":    {2, serveCommandList},
	"getkeys": {-3, serveGetKeys},
}

func describeAll(s *session, _ [][]byte) {
	s.out.Array(len(commands))
	for _, c := range commands {
		c.describe(&s.out)
	}
}

func serveCommandInfo(s *session, args [][]byte) {
	if len(args) == 2 {
		describeAll(s, nil)
		return
	}
	const maxNames = 10_000 // each name adds far more to the reply than to the command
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
	case c.step == 0 && !c.is(scripted):
		s.out.Error("ERR The command has no key arguments")
	case !c.takes(len(args)):
		s.out.Error("ERR Invalid number of arguments specified for command")
	default:
		writeStrings(&s.out, c.keys(args))
	}
}

// describe writes the command's entry in a COMMAND reply: name, arity, flags, first key, last key and step.
// The remaining fields (categories, tips, key specifications and subcommands) are empty.
func (c *command) describe(w *resp.Writer) {
	var flags []string
	switch {
	case c.op.Write():
		flags = append(flags, "write")
	case c.op != 0 || c.is(noWrites):
		flags = append(flags, "readonly")
	}
	if c.is(scripted) {
		flags = append(flags, "movablekeys")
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
