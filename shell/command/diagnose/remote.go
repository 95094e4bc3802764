package diagnose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// A text command consists of a name and string arguments, and its reply is a string that contains a message,
// a table or JSON. The commands in this file send a text command to several servers and show each reply. The
// shell cannot determine what a text command does, so there is no plan or confirmation. The servers check the
// caller's rights.

// remoteVerbs returns the commands that run text commands on servers.
func remoteVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "remote_command <command> [argument ...]",
			Short:   "run a text command on servers; the text command help lists the available ones",
			Example: "remote_command -t replica-server help\nremote_command -t meta-server repair.status\nremote_command -t all server-stat",
			Aliases: []string{"remote", "remote_command meta", "remote_command replica"},
			Min:     1, Max: cli.Unlimited, Flags: remoteFlags, Run: cli.Inspect(runRemote),
			Related: []string{"server_info", "server_stat"},
		}, {
			Use: "server_info", Short: "show the version and start time of servers",
			Example: "server_info\nserver_info -t meta-server",
			Flags:   remoteFlags, Run: remoteOf("server-info"),
		}, {
			Use: "server_stat", Short: "show a brief status of each server",
			Example: "server_stat\nserver_stat -t replica-server",
			Flags:   remoteFlags, Run: remoteOf("server-stat"),
		}, {
			Use: "flush_log", Short: "flush the log files of replica servers",
			Example: "flush_log\nflush_log -l 127.0.0.1:34801",
			Flags:   flushFlags, Run: remoteOf("flush-log"),
		}, {
			Use: "server_config", Short: "show the effective settings of servers",
			Example: "server_config -t meta-server\nserver_config -t replica-server -o jsonl",
			Aliases: []string{"server_config meta", "server_config replica"}, Flags: remoteFlags, Run: remoteOf("config-dump"),
		},
	}
}

func remoteFlags(f *pflag.FlagSet) {
	f.StringP("node_type", "t", "all", "all, meta-server or replica-server")
	f.StringP("node_list", "l", "", "only these servers, as a comma-separated list of host:port")
	f.StringP("node", "n", "", "only this server (for compatibility with admin-cli)")
	f.BoolP("resolve_ip", "r", false, "ignored; accepted for compatibility with old scripts")
	f.IntP("sample_interval_ms", "i", 0, "ignored; accepted for compatibility with old scripts")
}

// flushFlags is like remoteFlags, but defaults to replica servers only. Meta servers do not buffer their
// logs, and have no flush-log command.
func flushFlags(f *pflag.FlagSet) {
	remoteFlags(f)
	f.Lookup("node_type").DefValue = "replica-server"
	_ = f.Lookup("node_type").Value.Set("replica-server") // setting a string flag cannot fail
}

// server is the address and role of a target of a text command.
type server struct{ role, addr string }

// userSpecified is the role shown for a server whose address was given on the command line.
const userSpecified = "user-specified"

// isListed reports whether addr is the address of a member of the session's cluster. It also returns true if the
// meta servers cannot be queried. The shell assumes that a user who types a member's address wants to reach that
// member, even if a server of another cluster now listens at the address.
func isListed(ctx context.Context, a *admin.Admin, addr string) bool {
	nodes, err := a.NamedNodes(ctx)
	isNode := slices.ContainsFunc(nodes, func(n admin.NamedNode) bool { return n.Has(addr) })
	return err != nil || isNode || slices.Contains(a.MetaServers(ctx), addr)
}

// otherAddress looks up a node's address on the meta servers after a direct connection has failed. It does so
// only if the user typed a node id or a host name that cannot be resolved. The boolean reports whether a
// different address was found. Callers try the user's address first, because direct connections must work
// without the meta servers.
func otherAddress(ctx context.Context, a *admin.Admin, typed string, failure error) (string, bool) {
	if !errors.As(failure, new(*net.DNSError)) && (failure == nil || !cli.IsNodeID(typed)) {
		return "", false
	}
	node, _ := cli.FindNode(ctx, a, typed) // if the lookup fails, the caller reports the original failure
	return node.Target(), node.Target() != typed
}

// askOtherCluster runs a text command on a server through a separate client. It is for a server that the
// session's client refuses to use because the server appears to belong to another cluster. One example is a
// server that has lost its catalog.
func askOtherCluster(ctx context.Context, c *cli.Run, addr, command string, args []string) (string, error) {
	c.Note(addr + " belongs to another cluster")
	other, err := c.Session.Open(ctx, []string{addr}, c.Session.Proof)
	if err != nil {
		return "", err
	}
	defer other.Close()
	return admin.New(other).Command(ctx, addr, command, args...)
}

// chosenServers returns the servers selected by the flags. Explicit addresses take precedence over
// --node_type. They are not checked against the cluster's members, so that a server that has not joined yet
// can be queried.
func chosenServers(ctx context.Context, c *cli.Run, a *admin.Admin) ([]server, error) {
	var list []server
	for _, flag := range []string{"node_list", "node"} {
		if !c.Flags.Changed(flag) {
			continue
		}
		for addr := range strings.SplitSeq(c.FlagText(flag), ",") {
			if addr = strings.TrimSpace(addr); addr == "" {
				return nil, cli.Usagef("--" + flag + " contains an empty address; to query all servers, omit the flag")
			}
			list = append(list, server{userSpecified, addr})
		}
	}
	if list != nil {
		return list, nil
	}
	return serversByRole(ctx, c, a)
}

// serversByRole returns the servers selected by --node_type. It includes dead nodes, so that the output shows
// which servers a command did not reach.
func serversByRole(ctx context.Context, c *cli.Run, a *admin.Admin) ([]server, error) {
	kind := c.FlagText("node_type")
	for word, role := range map[string]string{" meta": "meta-server", " replica": "replica-server"} {
		if strings.HasSuffix(c.Called, word) { // admin-cli's syntax
			kind = role
		}
	}
	var list []server
	if kind == "all" || kind == "meta-server" {
		for _, addr := range a.MetaServers(ctx) {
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
	if list == nil && kind != "replica-server" { // a cluster may have no replica servers yet
		return nil, cli.Usagef(fmt.Sprintf("--node_type is %q; the choices are all, meta-server and replica-server", kind))
	}
	return list, nil
}

func remoteOf(command string) func(context.Context, *cli.Run) error {
	return cli.Inspect(func(ctx context.Context, c *cli.Run, a *admin.Admin) error {
		return runOnServers(ctx, c, a, command, nil)
	})
}

func runRemote(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	return runOnServers(ctx, c, a, c.Text(0), c.Texts(1))
}

// runOnServers runs a text command on the selected servers and prints one row per server. If any server
// fails, the other replies are still shown and the status is ExitFailed.
func runOnServers(ctx context.Context, c *cli.Run, a *admin.Admin, command string, args []string) error {
	columns := render.Columns("node", "role", "acked", "message")
	// validate first, because the command may have side effects
	if err := c.Session.Printer.CheckView(columns); err != nil {
		return err
	}
	servers, err := chosenServers(ctx, c, a)
	if err != nil {
		return err
	}
	answers := a.Broadcast(ctx, cli.Mapped(servers, func(s server) string { return s.addr }), command, args...)
	for i, s := range servers {
		if s.role != userSpecified {
			continue
		}
		if resolved, ok := otherAddress(ctx, a, s.addr, answers[i].Err); ok {
			again := a.Broadcast(ctx, []string{resolved}, command, args...)[0]
			answers[i].Text, answers[i].Err = again.Text, again.Err
		} else if errors.Is(answers[i].Err, client.ErrOtherCluster) && !isListed(ctx, a, s.addr) {
			answers[i].Text, answers[i].Err = askOtherCluster(ctx, c, s.addr, command, args)
		}
	}
	c.Open(columns, func(p *render.Printer, row []any) string {
		return fmt.Sprintf("[%s %s]\n%s", row[1], row[0], cli.Multiline(fmt.Sprint(row[3])))
	})
	failed := 0
	for i, x := range answers {
		message := any(x.Text)
		if x.Err != nil {
			failed++
			message = x.Err.Error()
		} else if json.Valid([]byte(x.Text)) && !c.Session.Printer.People() {
			message = json.RawMessage(x.Text)
		}
		c.Row(x.Addr, servers[i].role, x.Err == nil, message)
	}
	if failed > 0 {
		c.Exit = cli.ExitFailed
	}
	return c.Done(render.Summary{
		Text:   fmt.Sprintf("%s, %d failed", plural.Count(len(answers), "server"), failed),
		Fields: []render.Field{{Name: "succeed_count", Value: len(answers) - failed}, {Name: "failed_count", Value: failed}},
	})
}
