package console_test

import (
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/cluster"
)

// tryInTerminal runs a line as arion shell --yes does, up to the first command that fails.
func (s *stage) tryInTerminal(line string) (exit int, output string) {
	s.Helper()
	return s.tryAs(command.Proof{}, line)
}

// tryAs is tryInTerminal with a login.
func (s *stage) tryAs(proof command.Proof, line string) (exit int, output string) {
	s.Helper()
	var out strings.Builder
	session := &command.Session{
		Metas: s.cluster.Metas(), Timeout: patience, Yes: true, Proof: proof,
		Printer: &render.Printer{Out: &out, Err: &out, Format: render.Table},
	}
	defer session.Close()
	commands, err := parse.Line(line)
	require.NoError(s, err)
	for i := 0; i < len(commands) && exit == 0; i++ {
		exit = session.Run(s.Context(), commands[i])
	}
	return exit, out.String()
}

// terminal is tryInTerminal for a line that must succeed.
func (s *stage) terminal(line string) {
	s.Helper()
	exit, output := s.tryInTerminal(line)
	require.Zero(s, exit, "%s: %s", line, output)
}

// suggests opens the first page, and waits until a finding suggests a command.
func (s *stage) suggests(element, line string) {
	s.Helper()
	s.open("")
	s.until(fmt.Sprintf(`document.querySelector('.findings + button')?.click() ||
		[...document.querySelectorAll('%s.command')].some(e => e.textContent === %q)`, element, line))
}

// follow runs a suggested change on the Shell page, and types name if the dialog asks for it.
func (s *stage) follow(line, name string) {
	s.Helper()
	s.suggests("a", line)
	s.do(withCurrentNode(chromedp.Click(fmt.Sprintf(`//a[.=%q]`, line))), chromedp.SendKeys(commandLine, "\r"))
	s.shows("This will")
	if evaluate[bool](s, `!!document.querySelector('dialog input')`) {
		s.do(chromedp.SendKeys("dialog input", name))
	}
	s.press("Confirm")
	s.until(`!document.querySelector('dialog, textarea[readonly]')`)
	require.NotContains(s, strings.ToLower(s.text()), "error")
}

// awaitFinding waits until the console reports a finding.
func (s *stage) awaitFinding(code string) {
	s.Helper()
	s.cluster.Eventually(code+" is reported", func() error {
		if view := s.call("GET", "cluster", ""); !strings.Contains(view, `"code":"`+code+`"`) {
			return fmt.Errorf("the console reports %s", view)
		}
		return nil
	})
}

// awaitNoFinding waits until the console no longer reports a finding.
func (s *stage) awaitNoFinding(code string) {
	s.Helper()
	s.cluster.Eventually(code+" is resolved", func() error {
		if view := s.call("GET", "cluster", ""); strings.Contains(view, `"code":"`+code+`"`) {
			return fmt.Errorf("the console reports %s", view)
		}
		return nil
	})
}

func TestReplaceALostDiskAsSuggested(t *testing.T) {
	t.Parallel()
	o := oneMeta
	o.Change = func(_ string, c *config.Config) { c.Meta.ReplaceAfter = time.Hour }
	s := stageOf(t, o, "")
	s.table("users")
	lost := s.cluster.Replicas()[0]
	addr := s.cluster.Addr(lost)
	require.Contains(t, s.call("POST", "run", `{"line": "node replace `+addr+`"}`), "is not waiting")

	s.cluster.Stop(lost)
	s.open("shell/node drain " + addr + " --dry-run")
	s.do(chromedp.SendKeys(commandLine, "\r"))
	s.shows("dry run: would move all replicas off " + addr + ": 1 replica")
	require.False(t, evaluate[bool](s, `!!document.querySelector('dialog')`))

	require.NoError(t, os.RemoveAll(s.cluster.Dir(lost)))
	require.NoError(t, os.MkdirAll(s.cluster.Dir(lost), 0o700))
	s.cluster.Restart(lost)
	s.awaitFinding("node-empty")
	s.follow("node replace "+addr, addr)
	s.open("events")
	s.shows(addr + " was replaced")
	s.open("tables")
	s.shows("all 3")
}

func TestSuggestionsResolveTheirFindings(t *testing.T) {
	t.Parallel()
	s := stageOf(t, inMemory(t), "")
	node := s.cluster.Addr(s.cluster.Replicas()[0])
	for _, c := range []struct{ cause, suggestion, name, code string }{
		{"node drain " + node + " --leaders", "node resume " + node, node, "node-drained"},
		{"table create users -r 1", "table replicas users 3", "users", "too-few-replicas"},
		{"cluster level freezed", "cluster level steady", "steady", "repair-disabled"},
	} {
		s.terminal(c.cause)
		s.awaitFinding(c.code)
		s.follow(c.suggestion, c.name)
		s.awaitNoFinding(c.code)
	}
	s.do(chromedp.KeyEvent("help")) // the prompt accepts keys after a dialog
	s.until(`document.querySelector('` + commandLine + `').value === 'help'`)
}

func TestBackupsInS3(t *testing.T) {
	backend := s3mem.New()
	require.NoError(t, backend.CreateBucket("backups"))
	s3 := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(s3.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	location := "s3://backups/arion?endpoint=" + s3.URL

	s := newStage(t)
	s.table("users")
	s.terminal("use users; set ada name Lovelace; envs set changes.keep 86400")
	s.terminal("envs set changes.archive " + location + " --table users")
	backup := "backup create " + location + " users"
	s.suggests("code", backup)
	s.shows("(in a terminal)")
	s.terminal(backup + " --wait")
	s.open("backups")
	s.shows("the archive after backup")
	s.shows("s3://backups/arion")
}

func TestDuplication(t *testing.T) {
	other := cluster.Start(t, cluster.Options{Name: "other", Metas: 1, Replicas: 1})
	remote := &stage{T: t, cluster: other, client: cluster.Connect(t, other.Metas())}
	remote.terminal("table create users -r 1")
	s := newStage(t)
	s.table("users")
	s.terminal("dup add users --to " + other.MetaList())
	s.open("backups")
	s.shows("the duplicate users at " + other.MetaList())
	s.shows("the writes of the last")

	s.terminal("dup pause users --to " + other.MetaList())
	s.open("data/users")
	s.press("New record")
	s.fill("Hash key", "ada")
	s.save("Lovelace")
	s.saved()
	resume := "dup resume users --to " + other.MetaList()
	s.suggests("code", resume)
	s.terminal(resume)
	other.Eventually("the record arrives", func() error {
		value, err := remote.client.Table("users").Get(t.Context(), []byte("ada"), nil)
		if err == nil && string(value) != "Lovelace" {
			return client.ErrNotFound
		}
		return err
	})
}
