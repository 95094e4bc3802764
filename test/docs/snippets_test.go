package docs

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

var goBlock = regexp.MustCompile("(?s)```go\n(.*?)```")

// snippetProgram has what the pages take for granted. Its placeholder stands for calls of run.
const snippetProgram = `package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/embedded"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/kv/bins"
)

var (
	ctx  = context.Background()
	c    *client.Client
	t    *client.Table
	err  error
	kept client.ChangesCursor
	work = make(chan struct{})

	errEnough = errors.New("enough")
)

func run(page string, snippet func() error) {
	if err := snippet(); err != nil && err != errEnough {
		log.Fatal(page, ": ", err)
	}
}

func main() {
	close(work)
	run("set-up", func() error {
		if c, err = client.Open(ctx, []string{"127.0.0.1:34601"}); err != nil {
			return err
		}
		t = c.Table("temp")
		return errors.Join(t.Set(ctx, []byte("user1"), []byte("name"), []byte("Ada")),
			c.Table("users").Set(ctx, []byte("Alice"), []byte("city"), []byte("Paris")))
	})
	SNIPPETS
}
`

// strict makes a snippet return each error that it assigns, and use each variable that it declares.
func strict(t *testing.T, snippet string) string {
	source := "package p; func f() {\n" + snippet + "}"
	file, err := parser.ParseFile(token.NewFileSet(), "", source, 0)
	require.NoError(t, err, snippet)
	var body strings.Builder
	for _, statement := range file.Decls[0].(*ast.FuncDecl).Body.List {
		body.WriteString(source[statement.Pos()-1:statement.End()-1] + "\n")
		assignment, ok := statement.(*ast.AssignStmt)
		if !ok {
			continue
		}
		for _, target := range assignment.Lhs {
			switch name := target.(*ast.Ident).Name; name {
			case "_":
			case "err":
				body.WriteString("if err != nil { return err }\n")
			default:
				body.WriteString("_ = " + name + "\n")
			}
		}
	}
	return body.String()
}

func TestGoExamplesRun(t *testing.T) {
	skip.IfShort(t)
	runGoExamples(t, func(t *testing.T, page string) string { return read(t, root+page) })
}

// runGoExamples runs the examples of one edition of the manual, as one program.
func runGoExamples(t *testing.T, textOf func(t *testing.T, page string) string) {
	c := cluster.Start(t, cluster.Options{Replicas: 3})
	a := admin.New(cluster.Connect(t, c.Metas()))
	for table, envs := range map[string]map[string]string{
		"temp": nil, "users": {"changes.keep": "600"}, "default": {setting.ModelName: "ordered"}, "bank": {setting.ModelName: "bins"},
	} {
		_, err := a.CreateTable(t.Context(), table, admin.CreateOptions{Partitions: 2, Replicas: 1, Envs: envs})
		require.NoError(t, err)
		require.NoError(t, a.WaitReady(t.Context(), table))
	}
	var calls strings.Builder
	for _, page := range []string{"README.md", "docs/guides/go.md", "docs/guides/async.md", "docs/guides/tables.md", "docs/reference/go-client.md", "docs/guides/changes.md", "docs/guides/embedded.md", "docs/guides/transactions.md", "docs/guides/queries.md"} {
		for _, block := range goBlock.FindAllStringSubmatch(textOf(t, page), -1) {
			if !strings.Contains(block[1], "fakekv.") { // that one belongs into a test
				fmt.Fprintf(&calls, "run(%q, func() error {\n%sreturn nil\n})\n", page, strict(t, block[1]))
			}
		}
	}
	dir := t.TempDir()
	source := strings.NewReplacer(
		"127.0.0.1:34601", c.Metas()[0], "s3://bucket/arion", "file:examples", "/var/lib/users", filepath.Join(dir, "users"),
		"kept = changes.Cursor()", "kept = changes.Cursor(); break", // the feed has no end
		`Group: "search",`, `Group: "search", OnError: func(_ client.Change, _ int, err error) error { return err },`,
		"return nil // after an error, the change is retried", "return errEnough",
	).Replace(strings.Replace(snippetProgram, "SNIPPETS", calls.String(), 1))
	program := filepath.Join(dir, "main.go")
	require.NoError(t, os.WriteFile(program, []byte(source), 0o600))
	out, err := exec.CommandContext(t.Context(), "go", "run", "-trimpath", program).CombinedOutput()
	require.NoError(t, err, "%s", out)
	for _, line := range []string{"Ada lives nowhere", "100 stored", "/jobs/7 runs", "/jobs/7 <nil>", "name is Ada", "Alice city Paris", "Ada has 5, Bob 10", "the address is taken", `{"status":"open","total":250}`} {
		require.Contains(t, string(out), line)
	}
}
