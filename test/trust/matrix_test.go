// Package trust attacks a secured cluster from outside.
package trust

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/arion/dryname"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/calls"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/wire"
)

const patience = 20 * time.Second

// secured is a cluster with certificates, and the authority that made them.
type secured struct {
	*cluster.Cluster
	certs     string
	authority *cert.Authority
}

func authority(t testing.TB) (dir string, a *cert.Authority) {
	dir = filepath.Join(t.TempDir(), "certs")
	require.NoError(t, cert.Init(dir))
	a, err := cert.OpenAuthority(dir)
	require.NoError(t, err)
	return dir, a
}

func start(t testing.TB, o cluster.Options) *secured {
	return startBy(t, o, func(o cluster.Options) *cluster.Cluster { return cluster.Start(t, o) })
}

// virtual is start for a test in virtual time.
func virtual(t *testing.T, o cluster.Options, test func(*testing.T, *secured)) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) { test(t, startBy(t, o, w.Start)) })
}

func startBy(t testing.TB, o cluster.Options, run func(cluster.Options) *cluster.Cluster) *secured {
	s := &secured{}
	s.certs, s.authority = authority(t)
	further := o.Change
	o.Change = func(name string, c *config.Config) {
		c.TLS.Certs = s.issue(t, name, true)
		if further != nil {
			further(name, c)
		}
	}
	s.Cluster = run(o)
	return s
}

// issue gives the directory of a new certificate.
func (s *secured) issue(t testing.TB, name string, node bool) string {
	dir := filepath.Join(s.certs, name)
	require.NoError(t, s.authority.Issue(dir, cert.Request{Name: name, Node: node, End: time.Now().Add(time.Hour)}))
	return dir
}

// as connects as somebody.
func (s *secured) as(t *testing.T, name string) *client.Client {
	return cluster.Connect(t, s.Metas(), append(s.ClientOptions(), client.WithCertificate(s.issue(t, name, false)))...)
}

// change changes the rules, as root.
func change(t *testing.T, root *client.Client, meta string, c acl.Change) {
	text, err := admin.New(root).RemoteCommand(context.Background(), meta, "access.change", c.Text())
	require.NoError(t, err)
	require.Empty(t, text)
}

// dial makes a connection that sends raw frames. An empty dir is a plain one.
func dial(t *testing.T, addr, dir string) *wire.Conn {
	nc, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { nc.Close() })
	if dir != "" {
		store, err := cert.Open(dir)
		require.NoError(t, err)
		nc = tls.Client(nc, store.Client())
	}
	return wire.On(nc)
}

var registered = regexp.MustCompile(`(?m)^arion_rpc_request_duration_seconds_count\{name="([A-Z_]+)"`)

// registeredAt asks a server for the names of all calls that it serves.
func registeredAt(t *testing.T, root *client.Client, addr string) []string {
	resp, err := root.HTTPGet(context.Background(), addr, "/metrics")
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	names := map[string]bool{}
	for _, m := range registered.FindAllStringSubmatch(string(text), -1) {
		names[m[1]] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// about makes an argument that concerns a table that does not exist: who may do it anywhere
// is told so, and nothing happens.
func about(name string) frame.Message {
	switch name { // these are looked at before anybody asks for rights
	case frame.RPCArionUpdate:
		return &arion.UpdateRequest{Update: (&kv.Update{Steps: []kv.Step{{Act: kv.ActRemove, Key: key.AppendOrdered(nil, "k")}}}).AppendTo(nil)}
	case frame.RPCArionRange:
		return &arion.RangeRequest{Lower: key.AppendRow(nil, 0, key.RowCounters)}
	case frame.RPCArionTransact:
		count := kv.Transaction{Parts: []kv.Part{{HashKey: []byte("k"), Do: []kv.Mutation{{Kind: kv.KindAdd, Delta: 1}}}}}
		return &arion.TransactRequest{Table: "temp", Transaction: count.AppendTo(nil)}
	case frame.RPCArionChanges: // a mere position is also told to those who manage consumer groups
		return &arion.ChangesRequest{History: 1, Version: 1}
	case frame.RPCArionConsumers: // only a worker needs the right to read
		return &arion.ConsumersRequest{Request: []byte(`{"do":"leave"}`)}
	case frame.RPCArionOutcome:
		return &arion.OutcomeRequest{Table: "temp", ID: []byte("id")}
	}
	arg := calls.All[unforwarded(name)].Arg()
	v := reflect.ValueOf(arg).Elem()
	if v.Kind() == reflect.Struct {
		for _, field := range []string{"AppName", "OldAppName", "NewAppName_"} {
			if f := v.FieldByName(field); f.IsValid() && f.Kind() == reflect.String {
				f.SetString("nosuch")
			}
		}
	}
	return arg
}

// outcome is the code that a call is answered with, in the frame or in the reply.
func outcome(t *testing.T, c *wire.Conn, name string, table int32) string {
	h := &frame.Header{Name: name, Seq: 1, AppID: table, TimeoutMS: 5000}
	a, err := c.Send(frame.AppendRequest(nil, h, about(name)), patience)
	require.NoError(t, err, name)
	require.False(t, a.Closed || a.Silent, "%s is not answered: %+v", name, a)
	if r, ok := a.Result.(interface{ GetErr() *base.ErrorCode }); ok && r.GetErr() != nil {
		return r.GetErr().String()
	}
	if r, ok := a.Result.(interface{ GetErrorHint() string }); ok && strings.HasPrefix(r.GetErrorHint(), kv.ErrForbidden.Error()) {
		return code.ACLDeny.String() // a server of Pegasus that duplicates is told in words
	}
	return a.Error
}

// Every call that a server has is tried by everybody. What needs.Calls says is what happens,
// and a call that it lacks fails the test.
func TestEveryCall(t *testing.T) {
	s := start(t, cluster.Options{Metas: 1, Replicas: 1})
	root := s.as(t, cert.Root)
	table, err := admin.New(root).CreateTable(context.Background(), "temp", admin.CreateOptions{Partitions: 4, Replicas: 1})
	require.NoError(t, err)
	callers := map[string]acl.Rights{"nobody": 0, acl.Anonymous: 0} // by the name of the certificate
	var grants []acl.Change
	for role, rights := range acl.BuiltIn {
		callers[role], grants = rights, append(grants, grant(role, role, "*", ""))
	}
	change(t, root, s.Metas()[0], acl.Change{Do: acl.DoAll, Steps: grants}) // a node that knows one grant knows all
	granted := s.as(t, "reader").Table("temp")
	s.Eventually("the node knows the rules", func() error {
		_, err := granted.Get(context.Background(), []byte("k"), nil)
		if errors.Is(err, client.ErrNotFound) {
			return nil
		}
		return err
	})

	denied := code.ACLDeny.String()
	for _, server := range []string{s.MetaNames()[0], s.Replicas()[0]} {
		names := registeredAt(t, root, s.Addr(server))
		require.Greater(t, len(names), 10)
		for who, rights := range callers {
			dir := ""
			if who != acl.Anonymous {
				dir = s.issue(t, who, false)
			}
			c := dial(t, s.Addr(server), dir)
			for _, name := range names {
				need, known := needs.Calls[strings.TrimSuffix(name, dryname.CallSuffix)]
				require.True(t, known || name != unforwarded(name), "%s of %s is in no table: enter it in needs.Calls", name, server)
				require.Contains(t, calls.All, unforwarded(name), "enter it in test/calls, so that it is tried")
				if calls.All[unforwarded(name)].Result == nil || need.Scope == needs.ByCommand {
					continue // never answered; tried below
				}
				got := outcome(t, c, name, table)
				if got == code.ServiceNotActive.String() || got == code.ServiceAlreadyRunning.String() {
					continue // there is nothing behind it
				}
				may := need.Scope == needs.ForAll || need.Scope != needs.ForNodes && rights != 0 && rights&need.Want == need.Want
				require.Equal(t, may, got != denied, "%s of %s by %s: %s", name, server, who, got)
			}
		}
	}
}

// unforwarded is the call that metas pass on to each other under this name, or whose dry run it is.
func unforwarded(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(name, "_FWD"), dryname.CallSuffix)
}

var rewrite = flag.Bool("rewrite", false, "write the table of calls into docs/reference/security.md")

// The page for operators shows what is asked for.
func TestDocs(t *testing.T) {
	const page, begin, end = "../../docs/reference/security.md", "-rewrite -->\n", "<!-- end -->"
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	before, rest, _ := strings.Cut(string(text), begin)
	_, after, found := strings.Cut(rest, end)
	require.True(t, found)
	want := before + begin + tableOfCalls() + end + after
	if *rewrite {
		require.NoError(t, os.WriteFile(page, []byte(want), 0o644))
		return
	}
	require.Equal(t, want, string(text), "run it with -rewrite")
}

func tableOfCalls() string {
	scopes := map[needs.Scope]string{
		needs.ForNodes: "only servers", needs.ForAll: "nothing", needs.OnTable: "on the table", needs.OnCluster: "on the cluster",
		needs.OnServer: "on the cluster", needs.ByCommand: "as the command needs", loggedIn: "a login, or any right",
	}
	needing := map[string][]string{}
	enter := func(n needs.Need, text string) {
		need := scopes[n.Scope]
		switch {
		case n.Want != 0:
			need = "`" + n.Want.String() + "` " + need
		case n.Scope == needs.OnTable:
			need = "any right " + need
		}
		needing[need] = append(needing[need], text)
	}
	for name, n := range needs.Calls {
		enter(n, "`"+name+"`")
	}
	for n, calls := range frontCalls {
		for protocol, names := range calls {
			enter(n, protocol+" (`"+strings.Join(strings.Fields(names), "`, `")+"`)")
		}
	}
	out := "| needs | calls |\n|---|---|\n"
	for _, need := range slices.Sorted(maps.Keys(needing)) {
		slices.Sort(needing[need])
		out += "| " + need + " | " + strings.Join(needing[need], ", ") + " |\n"
	}
	return out
}
