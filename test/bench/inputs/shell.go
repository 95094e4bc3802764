package inputs

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/rig"
)

const recordsTable = "records"

// numbered concatenates format n times, with the numbers from 0.
func numbered(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// script returns a request that runs text in a new shell, whose start counts towards the time.
func (t *trial) script(ctx context.Context, text string) (request, error) {
	file := filepath.Join(t.Dir, "script")
	return func() error {
		_, _, err := t.servers.Shell(ctx, "shell", "--table", recordsTable, "-o", "jsonl", "-f", file)
		return err
	}, os.WriteFile(file, []byte(text), 0o600)
}

func (t *trial) continuedLines(ctx context.Context, n int) (request, error) {
	return t.script(ctx, "multi_set continued \\\n"+numbered(n-1, "key%d value \\\n")+"last value\n")
}

func (t *trial) quotedJSON(ctx context.Context, n int) (request, error) {
	return t.script(ctx, "set json document '{\n"+numbered(n-1, "  \"field%d\": 1,\n")+"  \"last\": 1\n}'\n")
}

func (t *trial) valueList(ctx context.Context, n int) (request, error) {
	table, err := t.documents(ctx, "list", n)
	if err != nil {
		return nil, err
	}
	return t.script(ctx, "select * from "+table+" where n in (\n"+numbered(n-1, "  %d,\n")+"  -1)\n")
}

func (t *trial) sortedRows(ctx context.Context, n int) (request, error) {
	table, err := t.documents(ctx, "sort", n)
	if err != nil {
		return nil, err
	}
	return t.script(ctx, fmt.Sprintf("select * from %s order by n limit %d\n", table, n))
}

// documents creates a table of n documents, and returns its name.
func (t *trial) documents(ctx context.Context, prefix string, n int) (string, error) {
	name := prefix + strconv.Itoa(n)
	if err := t.servers.CreateTable(ctx, rig.Table{Name: name, Shards: 1}); err != nil {
		return "", err
	}
	rows := make([]client.Row, n)
	for i := range rows {
		rows[i] = client.Row{HashKey: fmt.Append(nil, "key", i), Value: fmt.Appendf(nil, `{"n":%d}`, i)}
	}
	_, err := t.servers.Admin.Client().Table(name).SetRows(ctx, rows)
	return name, err
}

func (t *trial) grants(ctx context.Context, n int) (request, error) {
	const grants = 20
	create := acl.Change{Do: acl.DoAll}
	for i := range n {
		grant := acl.Change{Do: acl.DoGrant, User: fmt.Sprint("user", i), Role: "reader", Tables: recordsTable}
		create.Steps = append(create.Steps, grant)
	}
	return func() (err error) {
		for i := 0; i < grants && err == nil; i++ {
			err = t.servers.Admin.Grant(ctx, fmt.Sprint("user", i), "writer", recordsTable)
		}
		return err
	}, t.servers.Admin.ChangeAccess(ctx, create)
}
