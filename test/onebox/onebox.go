// Package onebox runs a real cluster for a test of a program that uses Arion. It starts `arion onebox` as a
// child process, on free ports and with a temporary directory, and stops it when the test ends.
//
//	box := onebox.Start(t, onebox.Options{Tables: []string{"users"}})
//	users := box.Client().Table("users")
//
// The program arion must be installed. Package fakekv needs no program and can inject faults, but knows fewer
// operations.
package onebox

import (
	"cmp"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
)

// Options of a cluster. The zero value is three replica servers with the table temp.
type Options struct {
	// Binary is the program. The default is what the variable ARION_BIN names, or else arion in the PATH.
	Binary string
	// Tables are created before Start returns. Each is a name, or NAME:PARTITIONS. client/admin can
	// create others, with any settings.
	Tables []string
	// Replicas is the number of replica servers; 0 = 3, which a table needs by default.
	Replicas int
}

// Box is a running cluster.
type Box struct {
	port   int // of the meta server; the replica servers follow
	client *client.Client
}

// Start returns once every table serves. It fails the test if the cluster does not start.
func Start(tb testing.TB, o Options) *Box {
	tb.Helper()
	program, err := exec.LookPath(cmp.Or(o.Binary, os.Getenv("ARION_BIN"), "arion"))
	if err != nil {
		tb.Fatalf("onebox: %v; install arion, or set ARION_BIN to its path", err)
	}
	if o.Replicas < 0 {
		tb.Fatalf("onebox: Replicas is %d", o.Replicas)
	}
	replicas, dir := cmp.Or(o.Replicas, 3), tb.TempDir()
	b := &Box{port: ports.Reserve(tb, 1+replicas)}
	cmd := exec.Command(program, launch.OneboxArgs(filepath.Join(dir, "data"), b.port, "--replicas", strconv.Itoa(replicas))...)
	for _, table := range o.Tables {
		cmd.Args = append(cmd.Args, "--table", table)
	}
	launch.Ready(tb, cmd)
	if b.client, err = client.Open(tb.Context(), b.Metas()); err != nil {
		tb.Fatalf("onebox: %v", err)
	}
	tb.Cleanup(func() { b.client.Close() })
	return b
}

// Metas returns the addresses for client.Open and admin.Open.
func (b *Box) Metas() []string { return []string{address(b.port)} }

// Addr returns the address of a replica server, for clients of Redis and HTTP.
func (b *Box) Addr() string { return address(b.port + 1) }

// Client returns a client that is closed when the test ends.
func (b *Box) Client() *client.Client { return b.client }

func address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
