package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
)

// Processes is a cluster of real processes, made by scripts/cluster.sh, which can
// be killed and paused.
type Processes struct {
	t        testing.TB
	Dir      string
	arion    string
	env      []string
	metas    []string
	replicas []string
	addrs    map[string]string
}

// ProcessOptions of a cluster. Zero values: one meta, three replica servers.
type ProcessOptions struct {
	Metas, Replicas int
	// Spare is how many replica servers AddReplica may add.
	Spare int
	// Binary is the program, "" = built from this tree.
	Binary string
	// Env are settings for all servers, ARION_SECTION_KEY=value.
	Env []string
	// OwnDisk are servers that get a small disk of their own where root allows;
	// of StartHosts and StartNetworked only.
	OwnDisk []string
	// Dir holds the files of all servers of StartProcesses, "" = a temporary directory.
	Dir string
}

var build struct {
	sync.Once
	path string
	err  error
}

// DependOnCheckout makes Go's cached result of the calling test's package depend on the program and on the files
// of read_by_children in scripts/test.sh. Call it before running a program that reads some of them.
// It works in `make test`, which sets ARION_BIN to a name that is derived from those files.
func DependOnCheckout() { _ = os.Getenv("ARION_BIN") }

// Binary returns the program that ARION_BIN names, or else builds it from this tree. Go's test cache
// cannot see the sources of such a build, so outside `make test` pass -count=1.
func Binary(t testing.TB) string {
	t.Helper()
	if path := os.Getenv("ARION_BIN"); path != "" {
		return path
	}
	build.Do(func() { build.path, build.err = Build("arion", "") })
	if build.err != nil {
		t.Fatal(build.err)
	}
	return build.path
}

// Root is the directory of the main module.
func Root() string {
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/arionkv/arion").Output()
	if err != nil {
		return "."
	}
	return strings.TrimSpace(string(out))
}

// Build builds the program into .build/test/name, with replaced source files if
// overlay names a list of them (go help build).
func Build(name, overlay string) (string, error) {
	root := Root()
	path := filepath.Join(root, ".build", "test", name)
	args := []string{"build", "-trimpath", "-buildvcs=false", "-tags", "invariants", "-o", path}
	if overlay != "" {
		args = append(args, "-overlay", overlay)
	}
	cmd := exec.Command("go", append(args, "./cmd/arion")...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", name, err, out)
	}
	return path, nil
}

// StartProcesses runs a cluster and waits until every server is ready. The test's
// end stops it.
func StartProcesses(t testing.TB, o ProcessOptions) *Processes {
	t.Helper()
	if o.Metas == 0 {
		o.Metas = 1
	}
	if o.Replicas == 0 {
		o.Replicas = 3
	}
	if o.Binary == "" {
		o.Binary = Binary(t)
	}
	first := ports.Reserve(t, o.Metas+o.Replicas+o.Spare)
	p := &Processes{t: t, Dir: cmp.Or(o.Dir, t.TempDir()), arion: o.Binary, addrs: map[string]string{}}
	p.env = append(append(os.Environ(), "ARION="+o.Binary, launch.SmallDisk), o.Env...)
	for i := range o.Metas {
		p.metas = append(p.metas, fmt.Sprintf("meta%d", i+1))
		p.addrs[p.metas[i]] = address(first + i)
	}
	for i := range o.Replicas {
		p.replicas = append(p.replicas, fmt.Sprintf("replica%d", i+1))
		p.addrs[p.replicas[i]] = address(first + o.Metas + i)
	}
	t.Cleanup(func() {
		if t.Failed() {
			keepLogs(t, p.Dir)
		}
		_, _ = p.script("stop")
	})
	p.must("start", "--metas", strconv.Itoa(o.Metas), "--replicas", strconv.Itoa(o.Replicas),
		"--meta-port", strconv.Itoa(first), "--replica-port", strconv.Itoa(first+o.Metas))
	return p
}

// keepLogs copies the logs of a failed test to where they outlive it.
func keepLogs(t testing.TB, dir string) {
	keep, err := os.MkdirTemp("", "arion-failed-")
	if err != nil {
		return
	}
	logs, _ := filepath.Glob(filepath.Join(dir, "*.log"))
	for _, path := range logs {
		if content, err := os.ReadFile(path); err == nil {
			_ = os.WriteFile(filepath.Join(keep, filepath.Base(path)), content, 0o644)
		}
	}
	t.Logf("server logs are kept in %s", keep)
}

func (p *Processes) script(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*readyTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(Root(), "scripts", "cluster.sh"), append([]string{"--dir", p.Dir}, args...)...)
	cmd.Env = p.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("cluster.sh %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

func (p *Processes) must(args ...string) {
	p.t.Helper()
	if _, err := p.script(args...); err != nil {
		p.t.Fatal(err)
	}
}

// AddReplica starts one more replica server, and returns its name once it is ready.
func (p *Processes) AddReplica() string {
	p.t.Helper()
	out, err := p.script("add")
	if err != nil {
		p.t.Fatal(err)
	}
	name, addr, _ := strings.Cut(strings.TrimSpace(out), " ")
	p.replicas, p.addrs[name] = append(p.replicas, name), addr
	return name
}

// Metas are the addresses of the meta servers.
func (p *Processes) Metas() []string {
	var list []string
	for _, name := range p.metas {
		list = append(list, p.addrs[name])
	}
	return list
}

// MetaNames lists the meta servers.
func (p *Processes) MetaNames() []string { return p.metas }

// Replicas lists the replica servers.
func (p *Processes) Replicas() []string { return p.replicas }

// Addr is the rpc address of a server, running or not.
func (p *Processes) Addr(name string) string { return p.addrs[name] }

// Pid is the process of a server, 0 if the cluster has not started it.
func (p *Processes) Pid(name string) int {
	raw, err := os.ReadFile(filepath.Join(p.Dir, name+".pid"))
	if err != nil {
		return 0
	}
	pid, _ := strconv.Atoi(strings.TrimSpace(string(raw)))
	return pid
}

// Signal sends a signal to a server.
func (p *Processes) Signal(name string, s syscall.Signal) error {
	pid := p.Pid(name)
	if pid == 0 {
		return fmt.Errorf("%s has no process", name)
	}
	return syscall.Kill(pid, s)
}

// Kill ends a server with SIGKILL and waits until it is gone.
func (p *Processes) Kill(names ...string) error {
	var errs []error
	for _, name := range names {
		if err := p.Signal(name, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			errs = append(errs, fmt.Errorf("kill %s: %w", name, err))
		}
	}
	for _, name := range names {
		errs = append(errs, p.waitGone(name))
	}
	return errors.Join(errs...)
}

// Stop ends a server politely and waits until it is gone.
func (p *Processes) Stop(name string) error {
	return errors.Join(p.Signal(name, syscall.SIGTERM), p.waitGone(name))
}

func (p *Processes) waitGone(name string) error {
	for end := time.Now().Add(readyTimeout); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if syscall.Kill(p.Pid(name), 0) != nil || zombie(p.Pid(name)) {
			return nil
		}
	}
	return fmt.Errorf("%s is still there after %v", name, readyTimeout)
}

// zombie tells a process that only its parent has not noticed to have ended. Its first thread turns
// into a zombie while the others may still hold the ports and locks, so they are counted too.
func zombie(pid int) bool {
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return true
	}
	_, rest, _ := strings.Cut(string(raw), ") ")
	const threads = 17 // index of num_threads after the name, see proc(5)
	fields := strings.Fields(rest)
	return len(fields) > threads && fields[0] == "Z" && fields[threads] == "1"
}

// Restart starts a server, ending it before if it runs, and waits until it is
// ready.
func (p *Processes) Restart(name string) error {
	_, err := p.script("restart", name)
	return err
}

// Use chooses the program for the servers that start from now on.
func (p *Processes) Use(program string) { p.env = append(p.env, "ARION="+program) }

// StartAll starts what does not run and waits until everything is ready.
func (p *Processes) StartAll() error {
	_, err := p.script("start")
	return err
}

// Launch starts what does not run, and waits for nothing.
func (p *Processes) Launch() error {
	_, err := p.script("launch")
	return err
}

// Ready is nil if a server says that it is, else what it says.
func (p *Processes) Ready(name string) error {
	client := http.Client{Timeout: readyTimeout}
	resp, err := client.Get("http://" + p.addrs[name] + "/readyz")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = errors.New(string(text))
	}
	return err
}

// Log gives what a server has logged.
func (p *Processes) Log(name string) string {
	raw, _ := os.ReadFile(filepath.Join(p.Dir, name+".log"))
	return string(raw)
}
