// Package console_test looks at the web console with a real browser, Debian's chromium,
// and a real cluster. With -artifacts the screenshots are kept.
package console_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/console"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memdisk"
	"github.com/arionkv/arion/test/skip"
)

// patience bounds the wait for something to show on a page. It allows for a request that runs into its timeout.
const patience = time.Minute

// stage is a cluster with a browser in front of its console.
type stage struct {
	*testing.T
	cluster *cluster.Cluster
	client  *client.Client
	browser context.Context
	pages   string       // address of the console
	axe     string       // the script
	aborts  atomic.Int32 // see watchAborts
	faults  *faults
	certs   string // directory of the certificates, if the cluster has logins
}

var oneMeta = cluster.Options{Metas: 1, Replicas: 3}

// inMemory is oneMeta on disks of its own, so that a lack of space on the machine does not show among the findings.
func inMemory(t *testing.T) cluster.Options {
	o := oneMeta
	o.Opener = func(string) engine.Opener { return mem.Opener{} }
	o.Change = func(_ string, c *config.Config) { t.Cleanup(fsys.Mount(c.Node.Dir, memdisk.New(c.Node.Dir, 0))) }
	return o
}

func newStage(t *testing.T) *stage { return stageOf(t, oneMeta, "") }

// serve starts a cluster and its console, without a browser.
func serve(t *testing.T, o cluster.Options, authority string, options ...client.Option) *stage {
	c := cluster.Start(t, o)
	pages := console.New(c.Metas(), authority)
	faults := &faults{console: pages}
	server := httptest.NewUnstartedServer(faults)
	if authority == "" {
		server.Start()
	} else {
		server.StartTLS() // browsers keep the cookie of a login only so
	}
	t.Cleanup(func() {
		server.Close()
		pages.Close()
	})
	return &stage{
		T: t, cluster: c, client: cluster.Connect(t, c.Metas(), options...), pages: server.URL + console.Path, faults: faults,
	}
}

// stageOf is newStage for a cluster that may have an authority, whose file is given.
func stageOf(t *testing.T, o cluster.Options, authority string, options ...client.Option) *stage {
	_, err := exec.LookPath("chromium")
	axe, noAxe := os.ReadFile("../../.build/axe.min.js")
	if err != nil || noAxe != nil {
		skip.Missing(t, "Chromium and axe")
	}
	s := serve(t, o, authority, options...)
	s.browser, s.axe = newWindow(t), string(axe)
	s.do(s.watchScripts, s.watchAborts, chromedp.EmulateViewport(1400, 900))
	return s
}

// watchScripts makes a script that fails a failure of the test.
func (s *stage) watchScripts(_ context.Context, tab *chromedp.Target) (chromedp.Void, error) {
	thrown := cdp.Events(s.browser, tab, runtime.ExceptionThrown)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for e, err := range thrown {
			if err != nil {
				return
			}
			s.Errorf("a script failed: %+v", e.ExceptionDetails)
		}
	}()
	s.Cleanup(func() { _ = chromedp.Cancel(s.browser); <-ended })
	return chromedp.Void{}, nil
}

// do runs actions in the browser, each of which may wait for its element.
func (s *stage) do(actions ...chromedp.Action[chromedp.Void]) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.browser, patience)
	defer cancel()
	if err := chromedp.Do(ctx, actions...); err != nil {
		s.Error(err)
		s.keep("failure")
		s.Fatal("the page shows ", evaluate[string](s, `location.hash + '\n' + document.body.innerText`))
	}
}

// shows waits until the page has a text somewhere.
func (s *stage) shows(text string) {
	s.Helper()
	s.until(fmt.Sprintf("document.body.innerText.includes(%q)", text))
}

// until waits for an expression to become true. A test in every frame would take processor time from the servers.
func (s *stage) until(expression string) {
	s.Helper()
	s.do(chromedp.Poll[chromedp.Void](expression,
		chromedp.WithPollingInterval(50*time.Millisecond), chromedp.WithPollingTimeout(patience)))
}

// press clicks the button with a text.
func (s *stage) press(text string) {
	s.Helper()
	button := fmt.Sprintf(`//button[normalize-space()=%q]`, text)
	s.do(withCurrentNode(chromedp.WaitEnabled(button)), withCurrentNode(chromedp.Click(button)))
}

// withCurrentNode repeats an action whose element has lost its id in the browser's protocol after the search, as can
// happen while the page changes. The action has then sent no input.
func withCurrentNode(action chromedp.Action[chromedp.Void]) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		for {
			result, err := action(ctx, tab)
			if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), "Could not find node with given id") {
				return result, err
			}
		}
	}
}

// fill writes into the field of the open record that a label names.
func (s *stage) fill(label, text string) {
	s.Helper()
	s.do(chromedp.SendKeys(fmt.Sprintf(`//aside//label[starts-with(normalize-space(),%q)]//input`, label), text))
}

func evaluate[T any](s *stage, script string) T {
	ctx, cancel := context.WithTimeout(s.browser, patience)
	defer cancel()
	value, err := chromedp.Run(ctx, chromedp.Evaluate[T](script))
	require.NoError(s, err)
	return value
}

// prefer chooses the light or the dark theme.
func prefer(theme string) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, tab, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}},
		})
		return chromedp.Void{}, err
	}
}

// keep writes a picture of the whole page.
func (s *stage) keep(name string) {
	ctx, cancel := context.WithTimeout(s.browser, patience)
	defer cancel()
	if picture, err := chromedp.Run(ctx, chromedp.FullScreenshot(100)); err == nil {
		require.NoError(s, os.WriteFile(filepath.Join(s.ArtifactDir(), name+".png"), picture, 0o644))
	}
}

func (s *stage) table(name string) { s.tableWith(name, admin.CreateOptions{}) }

func (s *stage) tableWith(name string, o admin.CreateOptions) {
	_, err := admin.New(s.client).CreateTable(s.Context(), name, o)
	require.NoError(s, err)
	require.NoError(s, admin.New(s.client).WaitReady(s.Context(), name))
}

// tooWide names the innermost elements that make a page wider than its window.
const tooWide = `document.documentElement.scrollWidth <= innerWidth ? '' : [...document.querySelectorAll('main *')]
	.filter(e => e.getBoundingClientRect().right > innerWidth && !e.closest('.scroll, pre') && !e.querySelector('*'))
	.map(e => e.outerHTML.slice(0, 200)).join('\n') || 'some element'`

// Each page shows what it is for, fits its window, and no script fails.
func TestPages(t *testing.T) {
	s := newStage(t)
	s.open("")
	s.shows("There are no tables yet.")
	s.shows("Data is available only since")
	s.table("users")
	require.NoError(t, s.client.Table("users").Set(t.Context(), []byte("ada"), []byte("name"), []byte(`{"first":"Ada"}`)))
	for _, page := range []struct{ at, shows string }{
		{"", "created with"}, {"nodes", "Meta servers"}, {"tables", "all 3"}, {"events", "joined"}, {"heat", "Hottest keys"}, {"heat/users/1.0", "serving"}, {"table/users", "default_ttl"}, {"create", "Replicas"},
		{"data/users", "ada"}, {"changes/users", "has no change feed"}, {"backups", "everything"}, {"node/" +
			s.cluster.Addr(s.cluster.Replicas()[0]), "users.0"}, {"slow", "Recent requests"}, {"shell/doctor", "Tab completes"},
	} {
		s.open(page.at)
		s.shows(page.shows)
		for _, look := range []struct {
			width int64
			theme string
		}{{390, "light"}, {800, "dark"}, {1400, "light"}} {
			s.do(chromedp.EmulateViewport(look.width, 900), prefer(look.theme))
			s.until("document.getAnimations().length === 0")
			name := fmt.Sprintf("%s-%d", strings.NewReplacer("/", "-", ":", "-").Replace("page/"+page.at), look.width)
			require.Empty(t, evaluate[string](s, tooWide), "%s is wider than its window", name)
			s.accessible()
			s.keep(name)
		}
	}
}

// accessible has axe check the page as it stands.
func (s *stage) accessible() {
	s.Helper()
	if !evaluate[bool](s, "!!window.axe") {
		evaluate[bool](s, s.axe+";true")
	}
	evaluate[bool](s, `window.violations = null; axe.run({resultTypes: ['violations']}).then(r => {
		violations = r.violations.map(v => location.hash + ' ' + v.id + ': ' + v.nodes[0].html + v.nodes[0].failureSummary) }); true`)
	s.until("violations !== null")
	assert.Empty(s, evaluate[[]string](s, "violations"))
}

// run runs a command through the API, and gives the answer as JSON.
func (s *stage) run(table, line string) string {
	return s.call("POST", "run", fmt.Sprintf(`{"table": %q, "line": %q, "confirm": ""}`, table, line))
}

// The hot key and its client are on the page of the heat map.
func TestHotKey(t *testing.T) {
	s := newStage(t)
	s.table("users")
	for range 400 {
		_, err := s.client.Table("users").Get(t.Context(), []byte("celebrity"), nil)
		require.ErrorIs(t, err, client.ErrNotFound)
	}
	var reader sync.WaitGroup
	t.Cleanup(reader.Wait)
	reader.Go(func() { // a key is hot only for seconds, and the page may take longer
		for wait.Sleep(t.Context(), 10*time.Millisecond) {
			_, _ = s.client.Table("users").Get(t.Context(), []byte("celebrity"), nil)
		}
	})
	s.open("heat/users")
	s.shows("received 100 % of the requests")
	s.shows("celebrity")
	s.shows("127.0.0.1\t")
}

// Who opens the console when a node has died reads that first, and what to do.
func TestDeadNode(t *testing.T) {
	s := stageOf(t, inMemory(t), "")
	neverSlow := admin.CreateOptions{Envs: map[string]string{"replica.slow_query_threshold": "60000"}}
	s.tableWith("users", neverSlow)
	require.NoError(t, s.client.Table("users").Set(t.Context(), []byte("ada"), nil, nil))
	dead := s.cluster.Replicas()[0]
	s.cluster.Stop(dead)
	s.open("")
	s.shows("Act now: node " + s.cluster.Addr(dead) + " is not alive. All data can still be read and written.")
	s.shows(s.cluster.Addr(dead) + " stopped answering")
	s.shows("All data can be read and written without it. Replicas are missing in users")
	s.shows("Repair is waiting for a node to return or join")
	s.shows("CPUs in use, busiest node")
	s.shows("1 shard with missing replicas")
	s.accessible()
	s.keep("dead-node")
	for _, page := range []struct{ name, at, shows string }{
		{"table", "table/users", " on " + s.cluster.Addr(dead) + " is unavailable because its node is down"}, {"node",
			"node/" + s.cluster.Addr(dead), "Node " + s.cluster.Addr(dead) + " is not alive"}, {"heat", "heat", "Incomplete"},
		{"nodes", "nodes", "is not alive"}, {"tables", "tables", "lacks a replica"},
		{"events", "events", "stopped answering"}, {"data", "data/users", "ada"},
		{"changes", "changes/users", "has no change feed"}, {"slow", "slow", "No slow requests."},
		{"backups", "backups", "everything"}, {"create", "create", "the cluster has only 2 live nodes"},
	} {
		s.open(page.at)
		s.shows(page.shows)
		s.accessible()
		s.keep("dead-node-" + page.name)
	}
	s.open("")
	s.do(chromedp.Click(`//a[normalize-space()="node list -d"]`))
	s.do(chromedp.SendKeys(`//textarea[@aria-label="Command"]`, "\r"))
	s.shows("3 nodes, 2 alive")
}

// A table is dropped only for who writes its name, and can be brought back.
func TestDropTable(t *testing.T) {
	s := newStage(t)
	s.table("users")
	s.open("table/users")
	s.press("Drop …")
	s.shows("it can be recalled for 7 days")
	require.True(t, evaluate[bool](s, `document.querySelector('dialog .danger').disabled`))
	s.do(chromedp.SendKeys("dialog input", "users"))
	s.press("Confirm")
	s.shows("There are no tables yet.")
	s.open("create")
	s.press("Recall …")
	s.press("Confirm")
	s.open("")
	s.shows("users")
}

// Where everybody is asked who he is, a browser is, too, and what he may not is refused.
func TestLogin(t *testing.T) {
	s := securedStage(t)
	s.table("users")
	s.addUser("ada", "viewer", "*")
	s.addUser("bob", "reader", "users")
	s.open("")
	s.shows("Password")
	s.accessible()
	s.keep("login")
	s.do(chromedp.SendKeys(`input[name=user]`, "ada"), chromedp.SendKeys(`input[name=password]`, "wrong"))
	s.press("Log in")
	s.shows("wrong user, password or token")
	s.do(chromedp.SendKeys(`input[name=password]`, strings.Repeat("\b", 5)+"secret"))
	s.press("Log in")
	s.shows("Write p99")
	s.shows("by root@127.0.0.1")
	s.keep("logged-in")
	s.open("data/users")
	s.shows("You do not have the rights for this page.")
	s.open("shell/drop users")
	s.do(chromedp.SendKeys(`//textarea[@aria-label="Command"]`, "\r"))
	s.shows("ERR_ACL_DENY")
	require.False(t, evaluate[bool](s, `!!document.querySelector('dialog')`), "a denied change needs no confirmation")
	s.open("")
	s.logOut()

	s.do(chromedp.SendKeys(`input[name=user]`, "bob"), chromedp.SendKeys(`input[name=password]`, "secret"))
	s.press("Log in")
	s.shows("You have rights on 1 table")
	s.accessible()
	s.keep("own-tables")
	require.NoError(t, s.client.Table("users").Set(t.Context(), []byte("user1"), nil, []byte("Lovelace")))
	s.do(chromedp.Click(`a[href="#/data/users"]`))
	s.shows("Lovelace")
}
