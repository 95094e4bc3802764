package command

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/render"
)

// A text command is a name with string arguments, answered by a string: a sentence, a table or
// JSON. It travels in Pegasus's remote command call and is used in two ways:
//
//   - verbRun.remote sends it to many servers and shows each answer. The shell does not know what
//     the command does, so there is no plan or confirmation; the servers check rights.
//   - verbRun.meta sends it to the meta leader, and the calling verb interprets the answer.

// remoteVerbs run text commands on servers.
func remoteVerbs() []verb {
	return []verb{
		{
			use: "remote_command <command> [argument ...]", short: "run a text command on servers; help lists what they know",
			example: "remote_command -t replica-server help\nremote_command -t meta-server repair.status\nremote_command -t all server-stat",
			aliases: []string{"remote", "remote_command meta", "remote_command replica"},
			min:     1, max: unlimited, flags: remoteFlags, run: runRemote,
			related: []string{"server_info", "server_stat"},
		}, {
			use: "server_info", short: "show the version and start time of servers",
			example: "server_info\nserver_info -t meta-server",
			flags:   remoteFlags, run: remoteOf("server-info"),
		}, {
			use: "server_stat", short: "show a short status of servers",
			example: "server_stat\nserver_stat -t replica-server",
			flags:   remoteFlags, run: remoteOf("server-stat"),
		}, {
			use: "flush_log", short: "ask replica servers to write out their log files",
			example: "flush_log\nflush_log -l 127.0.0.1:34801",
			flags:   flushFlags, run: remoteOf("flush-log"),
		}, {
			use: "server_config", short: "show the settings in force of servers",
			example: "server_config -t meta-server\nserver_config -t replica-server -o jsonl",
			aliases: []string{"server_config meta", "server_config replica"}, flags: remoteFlags, run: remoteOf("config-dump"),
		},
	}
}

func remoteFlags(f *pflag.FlagSet) {
	f.StringP("node_type", "t", "all", "all, meta-server or replica-server")
	f.StringP("node_list", "l", "", "only these servers, host:port, separated by commas")
	f.StringP("node", "n", "", "only this server, as admin-cli has it")
	f.BoolP("resolve_ip", "r", false, "accepted for old scripts: addresses are shown as they are")
	f.IntP("sample_interval_ms", "i", 0, "accepted for old scripts")
}

// flushFlags: meta servers hold no log back, so they know no such command.
func flushFlags(f *pflag.FlagSet) {
	remoteFlags(f)
	f.Lookup("node_type").DefValue = "replica-server"
	_ = f.Set("node_type", "replica-server") // a text takes any value
}

// server is an address with its role.
type server struct{ role, addr string }

// servers lists the servers that the flags choose. Addresses that are given win over --node_type,
// and are not checked against the cluster, so a server that has not joined can be asked.
func (c *verbRun) servers(ctx context.Context, a *admin.Admin) ([]server, error) {
	var list []server
	for _, flag := range []string{"node_list", "node"} {
		if !c.flags.Changed(flag) {
			continue
		}
		for addr := range strings.SplitSeq(c.flagText(flag), ",") {
			if addr = strings.TrimSpace(addr); addr == "" {
				return nil, usagef("--" + flag + " has an empty address; to ask all servers, leave the flag out")
			}
			list = append(list, server{"user-specified", addr})
		}
	}
	if list != nil {
		return list, nil
	}
	return c.serversByRole(ctx, a)
}

// serversByRole includes dead nodes, so that a command for all servers is seen to have missed them.
func (c *verbRun) serversByRole(ctx context.Context, a *admin.Admin) ([]server, error) {
	kind := c.flagText("node_type")
	for word, role := range map[string]string{" meta": "meta-server", " replica": "replica-server"} {
		if strings.HasSuffix(c.called, word) { // as admin-cli has it
			kind = role
		}
	}
	var list []server
	if kind == "all" || kind == "meta-server" {
		for _, addr := range c.session.cluster(a).MetaServers(ctx) {
			list = append(list, server{"meta-server", addr})
		}
	}
	if kind == "all" || kind == "replica-server" {
		nodes, err := a.ListNodes(ctx)
		if err != nil {
			return nil, err
		}
		for _, n := range nodes {
			list = append(list, server{"replica-server", n.Addr})
		}
	}
	if list == nil && kind != "replica-server" { // a cluster may have none yet
		return nil, usagef(fmt.Sprintf("--node_type is %q; known are all, meta-server and replica-server", kind))
	}
	return list, nil
}

func remoteOf(command string) func(context.Context, *verbRun) error {
	return func(ctx context.Context, c *verbRun) error { return c.remote(ctx, command, nil) }
}

func runRemote(ctx context.Context, c *verbRun) error { return c.remote(ctx, c.text(0), c.texts(1)) }

// answer of one server to a text command.
type answer struct {
	server
	text string
	err  error
}

// remote prints one row for each chosen server. If any of them fails, the other answers are still
// shown and the status is ExitFailed.
func (c *verbRun) remote(ctx context.Context, command string, args []string) error {
	return c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		servers, err := c.servers(ctx, a)
		if err != nil {
			return err
		}
		answers := ask(ctx, a, servers, command, args)
		c.open(render.Columns("node", "role", "acked", "message"), func(p *render.Printer, row []any) string {
			return fmt.Sprintf("[%s %s]\n%s", row[1], row[0], multiline(fmt.Sprint(row[3])))
		})
		failed := 0
		for _, x := range answers {
			message := any(x.text)
			if x.err != nil {
				failed++
				message = x.err.Error()
			} else if json.Valid([]byte(x.text)) && !c.session.Printer.People() {
				message = json.RawMessage(x.text)
			}
			c.row(x.addr, x.role, x.err == nil, message)
		}
		if failed > 0 {
			c.exit = ExitFailed
		}
		return c.done(render.Summary{
			Text:   fmt.Sprintf("%s, %d failed", counted(len(answers), "server"), failed),
			Fields: []render.Field{{Name: "succeed_count", Value: len(answers) - failed}, {Name: "failed_count", Value: failed}},
		})
	})
}

// multiline escapes the control characters in a server's text, except for its line ends.
func multiline(text string) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	for i, line := range lines {
		lines[i] = render.SafeText(strings.ReplaceAll(line, "\t", "    "))
	}
	return strings.Join(lines, "\n")
}

// ask runs a text command on all servers in parallel, and returns the answers in the same order.
func ask(ctx context.Context, a *admin.Admin, servers []server, command string, args []string) []answer {
	answers := make([]answer, len(servers))
	var group sync.WaitGroup
	for i, s := range servers {
		group.Go(func() {
			answers[i] = answer{server: s}
			answers[i].text, answers[i].err = survey.Understood(a.RemoteCommand(ctx, s.addr, command, args...))
		})
	}
	group.Wait()
	return answers
}

// inShell rewrites the names of text commands in a server's message to the corresponding verbs. A
// name must be listed before any other that is a prefix of it.
var inShell = strings.NewReplacer("meta.list", "cluster metas", "node.list", "node list", "node.drain-status", "node drain_status",
	"node.drain", "node drain", "node.resume", "node resume", "node.forget", "node forget", "node.replace", "node replace", "repair.status", "cluster status",
	"shard.recover", "shard recover", "shard.list", "shard list", "shard.split", "shard split", "balance.plan", "cluster plan")

// failureOfServer describes the error reply to a text command. An unknown outcome matters only for
// a verb that changes something. Users of remote_command get the server's own words, since they
// type text commands and not verbs.
func failureOfServer(e *survey.Refusal, verb string) render.Failure {
	if strings.HasSuffix(e.Text, ops.OutcomeUnknown) && Changes(strings.Fields(verb)) {
		return render.Failure{What: verb + ": no outcome", Code: "IN_DOUBT", Cause: e.Text, Try: "look whether it happened before repeating", Exit: ExitInDoubt}
	}
	f := render.Failure{What: verb + ": the server refused", Code: "REFUSED_BY_SERVER", Cause: e.Text, Try: e.Try, Exit: ExitFailed}
	if verb != "remote_command" {
		f.Cause = inShell.Replace(f.Cause)
		f.Try = cmp.Or(f.Try, "help "+verb+" shows what it takes")
	}
	return f
}

// cluster returns the handle for surveys and for text commands to the meta servers.
func (s *Session) cluster(a *admin.Admin) survey.Cluster {
	return survey.Cluster{Admin: a, Metas: s.Metas, Timeout: s.Timeout}
}

// meta runs a text command on the meta servers, within the time of one command.
func (c *verbRun) meta(ctx context.Context, command string, args ...string) (text string, err error) {
	err = c.administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		text, err = c.session.cluster(a).MetaCommand(ctx, command, args...)
		return err
	})
	return text, err
}

// tell is the second step of a change that consists of one text command; it shows the answer.
func (c *verbRun) tell(command string, args ...string) func(context.Context, *admin.Admin) error {
	return func(ctx context.Context, _ *admin.Admin) error {
		text, err := c.meta(ctx, command, args...)
		if err != nil {
			return err
		}
		return c.done(messageOf(text))
	}
}

// messageOf gives people a server's sentence in the words of the shell, and programs the original.
func messageOf(text string) render.Summary {
	return render.Summary{Text: multiline(inShell.Replace(text)), Fields: []render.Field{{Name: "message", Value: text}}}
}

// metaText shows the answer to a text command. If header is set and there are several lines, the
// first names the columns. Cells are separated by blanks, "-" is an empty one, and only the last
// may contain blanks. Any other answer becomes a single message.
func (c *verbRun) metaText(text string, header bool) error {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if !header || len(lines) < 2 {
		c.open(render.Columns("message"), func(_ *render.Printer, row []any) string { return multiline(fmt.Sprint(row[0])) })
		c.row(strings.TrimRight(text, "\n"))
		return c.done(render.Summary{})
	}
	names := strings.Fields(lines[0])
	c.columns(names...)
	for _, line := range lines[1:] {
		row := make([]any, len(names))
		for i, cell := range strings.Fields(line) {
			switch {
			case i >= len(names): // the rest of a text
				row[len(names)-1] = fmt.Sprint(row[len(names)-1], " ", cell)
			case cell != "-":
				row[i] = cell
			}
		}
		c.row(row...)
	}
	return c.done(render.Summary{})
}
