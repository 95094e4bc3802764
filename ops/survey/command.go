package survey

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
)

// Cluster is a handle for querying a cluster, by admin calls and by text commands.
type Cluster struct {
	Admin   *admin.Admin
	Metas   []string      // those known at first; the cluster itself names more
	Timeout time.Duration // of one command
}

// Refusal is a server's rejection of a text command, as opposed to a failure to reach the server.
// Try is an optional hint for the user.
type Refusal struct{ Text, Try string }

func (e *Refusal) Error() string { return e.Text }

// Understood wraps the result of a text command and converts an error reply to a *Refusal. Such
// commands have no status code, so errors are recognized by their prefix.
func Understood(text string, err error) (string, error) {
	if err != nil {
		return "", err
	}
	if problem, ok := strings.CutPrefix(text, "error: "); ok {
		return "", &Refusal{Text: problem}
	}
	if strings.HasPrefix(text, "unknown command") {
		return "", &Refusal{Text: text + ": not active on this server", Try: "server_info shows the versions; remote_command help lists what it knows"}
	}
	return text, nil
}

// MetaCommand runs a text command on a meta server, the leader if it is known; any
// other passes it on. One that does not answer gets only a part of the time while
// there are others to ask.
//
// If a reply is lost, an ops.Repeatable command is sent to the next server and may run twice. If that
// server refuses it, the error ends with ops.OutcomeUnknown.
func (c Cluster) MetaCommand(ctx context.Context, command string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout) // that of the caller may be the wait for a job
	defer cancel()
	servers, err := c.metasByUse(ctx)
	if err != nil {
		return "", err
	}
	var last error
	for i, addr := range servers {
		one, stop := ctx, func() {}
		if i < len(servers)-1 {
			one, stop = context.WithTimeout(ctx, c.Timeout/3)
		}
		text, err := Understood(c.Admin.RemoteCommand(one, addr, command, args...))
		stop()
		refusal, refused := errors.AsType[*Refusal](err)
		if refused && admin.IsUnknownOutcome(last) { // perhaps because the first attempt was carried out
			refusal.Text += "; an earlier attempt got no answer: " + ops.OutcomeUnknown
		}
		if err == nil || refused {
			return text, err
		}
		// An unknown outcome is kept. A later "connection refused" would claim that nothing ran.
		if !admin.IsUnknownOutcome(last) {
			last = err
		}
		if ctx.Err() != nil || admin.IsUnknownOutcome(err) && !ops.Repeatable(command) {
			break
		}
	}
	return "", last
}

// metasByUse lists the meta servers in the order in which to try them: the leader, those known at
// first, and the rest. Each appears once.
func (c Cluster) metasByUse(ctx context.Context) ([]string, error) {
	if len(c.Metas) == 1 && strings.HasPrefix(c.Metas[0], client.Local) {
		return c.Metas, nil // who has nothing but the socket is a stranger to the others
	}
	facts, err := c.Admin.ClusterInfo(ctx)
	if errors.Is(err, client.ErrNotSupported) {
		return nil, err // these are no meta servers
	}
	// After any other error there are no facts, which leaves the servers known at first.
	var servers []string
	for _, addr := range slices.Concat([]string{facts.Get("primary_meta_server")}, c.Metas, strings.Split(facts.Get("meta_servers"), ",")) {
		if addr = strings.TrimSpace(addr); addr != "" && !slices.Contains(servers, addr) {
			servers = append(servers, addr)
		}
	}
	return servers, nil
}

// MetaServers returns the addresses that the cluster gives for its meta servers. It never fails:
// without an answer it returns c.Metas, so that they can still be probed one by one.
func (c Cluster) MetaServers(ctx context.Context) []string {
	facts, err := c.Admin.ClusterInfo(ctx)
	if list := facts.Get("meta_servers"); err == nil && list != "" {
		return strings.Split(list, ",")
	}
	return c.Metas
}

// VotingMetas are the members of the group of meta servers; one that joins or was
// removed decides nothing. Without an answer they are those that the cluster names.
func (c Cluster) VotingMetas(ctx context.Context) []string {
	text, err := c.MetaCommand(ctx, "meta.list")
	var voting []string
	for _, line := range strings.Split(text, "\n") {
		if fields := strings.Fields(line); len(fields) >= 4 && fields[3] == "voting" {
			voting = append(voting, fields[0])
		}
	}
	if err != nil || len(voting) == 0 {
		return c.MetaServers(ctx)
	}
	return voting
}
