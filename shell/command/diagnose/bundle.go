package diagnose

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// A debug bundle contains the output of these commands and these HTTP pages from every server. None of them
// reveals keys, values or secrets.
var (
	bundled = []string{
		"cluster status", "cluster info", "doctor", "node list -d", "cluster metas", "cluster settings", "table list", "table stat", "job list", "ddd_diagnose",
		"cluster events -n 0", "cluster versions", "server_info", "server_stat", "server_config", "remote_command -t meta-server repair.status",
	}
	bundledPages = map[string]string{
		"metrics.txt":    "/metrics",
		"goroutines.txt": "/debug/pprof/goroutine?debug=1",
		"heap.pb.gz":     "/debug/pprof/heap",
	}
)

// maxBundledPage is the maximum number of bytes read from one HTTP page.
const maxBundledPage = 64 << 20

// runBundle writes a support archive that only the file's owner can read. It never overwrites an existing
// file, and removes the archive if it cannot be completed. There is no overall timeout; each command and HTTP
// page has its own.
func runBundle(ctx context.Context, c *cli.Run) error {
	path := c.Optional(0, "arion-debug-"+time.Now().UTC().Format("20060102-150405")+".tar.gz")
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	b := &bundle{c: c, began: time.Now()}
	zipped := gzip.NewWriter(file)
	b.out = tar.NewWriter(zipped)
	err = c.Administer(ctx, func(_ context.Context, a *admin.Admin) error { return b.fill(ctx, a) })
	if err = errors.Join(err, b.out.Close(), zipped.Close(), durable.Commit(file, path)); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	text := fmt.Sprintf("%s in %s; the bundle contains the names of tables, servers and users, but no records",
		plural.Count(b.files, "file"), path)
	if b.missing > 0 {
		text += fmt.Sprintf("; %d could not be collected, and contain the error instead", b.missing)
	}
	return c.Done(render.Summary{Text: text, Fields: []render.Field{{Name: "file", Value: path}, {Name: "files", Value: b.files}, {Name: "missing", Value: b.missing}}})
}

// bundle is a support archive that is being written.
type bundle struct {
	c              *cli.Run
	out            *tar.Writer
	began          time.Time
	files, missing int
}

// fill writes the contents of the archive. If a command or a server fails, its error text takes the
// place of the output, so that a bundle can be taken from a cluster that is partly down.
func (b *bundle) fill(ctx context.Context, a *admin.Admin) error {
	for _, line := range bundled {
		text, ok := b.output(ctx, line)
		if err := b.add("cluster/"+strings.ReplaceAll(line, " ", "_")+".txt", text, ok); err != nil {
			return err
		}
	}
	servers := a.MetaServers(ctx)
	nodes, _ := a.ListNodes(ctx) // the error is already in the bundle's node list output
	for _, n := range nodes {
		servers = append(servers, n.Addr)
	}
	for _, addr := range servers {
		for name, path := range bundledPages {
			body, err := b.page(ctx, a, addr, path)
			if err != nil {
				body = []byte(err.Error())
			}
			if err := b.add("servers/"+strings.ReplaceAll(addr, ":", "_")+"/"+name, body, err == nil); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// output runs a command line in a separate session and returns its output, so that the user's output format
// and current table do not affect the bundle.
func (b *bundle) output(ctx context.Context, line string) (text []byte, ok bool) {
	from := b.c.Session
	var out bytes.Buffer
	s := &cli.Session{
		Metas: from.Metas, Proof: from.Proof, Timeout: from.Timeout, Version: from.Version, Profiles: from.Profiles, Origins: from.Origins,
		ClientOptions: from.ClientOptions, Printer: &render.Printer{Out: &out, Err: &out, Format: render.Table},
	}
	defer s.Close()
	commands, err := parse.Line(line)
	if err != nil {
		return []byte(err.Error()), false
	}
	ok = s.Run(ctx, commands[0]) == cli.ExitOK
	return out.Bytes(), ok
}

func (b *bundle) page(ctx context.Context, a *admin.Admin, addr, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, b.c.Session.Timeout)
	defer cancel()
	resp, err := a.Client().HTTPGet(ctx, addr, path)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxBundledPage))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, bytes.TrimSpace(body))
	}
	return body, err
}

// add writes one file to the archive. If ok is false, body is an error message and the file is counted as
// missing.
func (b *bundle) add(name string, body []byte, ok bool) error {
	if b.files++; !ok {
		b.missing++
	}
	err := b.out.WriteHeader(&tar.Header{Name: "arion-debug/" + name, Mode: 0o600, Size: int64(len(body)), ModTime: b.began})
	if err == nil {
		_, err = b.out.Write(body)
	}
	return err
}
