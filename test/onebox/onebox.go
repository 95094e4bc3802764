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
	"bufio"
	"cmp"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/ports"
)

// startTimeout bounds the wait for the cluster, which normally takes a second or two.
const startTimeout = 2 * time.Minute

// Options of a cluster. The zero value is one replica server with the table temp.
type Options struct {
	// Binary is the program. The default is what the variable ARION_BIN names, or else arion in the PATH.
	Binary string
	// Tables are created before Start returns. Each is a name, or NAME:PARTITIONS. client/admin can
	// create others, with any settings.
	Tables []string
	// Replicas is the number of replica servers; 0 = 1.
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
	replicas, dir := cmp.Or(o.Replicas, 1), tb.TempDir()
	b := &Box{port: ports.Reserve(tb, 1+replicas)}
	cmd := exec.Command(program, "onebox", "--dir", filepath.Join(dir, "data"), "--replicas", strconv.Itoa(replicas),
		"--meta-port", strconv.Itoa(b.port), "--replica-port", strconv.Itoa(b.port+1))
	for _, table := range o.Tables {
		cmd.Args = append(cmd.Args, "--table", table)
	}
	// A machine for tests may have little room. The caller's environment comes last, and so counts.
	cmd.Env = append([]string{"ARION_REPLICA_DISK_LOW_WATER=1MB"}, os.Environ()...)
	run(tb, cmd)
	if b.client, err = client.Open(tb.Context(), b.Metas()); err != nil {
		tb.Fatalf("onebox: %v", err)
	}
	tb.Cleanup(func() { b.client.Close() })
	return b
}

// run starts cmd, waits until it has printed READY, and has it killed when the test ends.
func run(tb testing.TB, cmd *exec.Cmd) {
	tb.Helper()
	var log strings.Builder // read only after the process has ended
	cmd.Stderr, cmd.SysProcAttr = &log, endWithParent()
	out, err := cmd.StdoutPipe()
	if err != nil {
		tb.Fatalf("onebox: %v", err)
	}
	started, ready, ended := make(chan error), make(chan struct{}, 1), make(chan struct{})
	go func() {
		defer close(ended)
		runtime.LockOSThread() // to Linux, the parent is this thread
		err := cmd.Start()
		if started <- err; err != nil {
			return
		}
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if strings.HasPrefix(lines.Text(), "READY ") {
				ready <- struct{}{}
			}
		}
		_ = cmd.Wait() // the log says why it has ended
	}()
	if err := <-started; err != nil {
		tb.Fatalf("onebox: %v", err)
	}
	stop := func() {
		_ = cmd.Process.Kill() // it may have ended
		<-ended
	}
	tb.Cleanup(stop)
	select {
	case <-ready:
	case <-ended:
		tb.Fatalf("onebox: %s has ended (%v):\n%s", cmd.Path, cmd.ProcessState, &log)
	case <-time.After(startTimeout):
		stop()
		tb.Fatalf("onebox: not ready after %v:\n%s", startTimeout, &log)
	}
}

// Metas returns the addresses for client.Open and admin.Open.
func (b *Box) Metas() []string { return []string{address(b.port)} }

// Addr returns the address of a replica server, for clients of Redis and HTTP.
func (b *Box) Addr() string { return address(b.port + 1) }

// Client returns a client that is closed when the test ends.
func (b *Box) Client() *client.Client { return b.client }

func address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
