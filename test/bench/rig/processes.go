// Package rig starts servers for measurements, each a process of its own, drives
// loads at them and says what memory and disk they took.
package rig

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

// Processes are servers that were started here, and are ended by Stop.
type Processes struct {
	Dir     string // for their logs
	started []*Process
	user    *syscall.Credential // who runs them; nil = we do
	forks   bool                // they have child processes
}

// Process is one server.
type Process struct {
	name string
	log  string
	cmd  *exec.Cmd
	done chan struct{} // closed when it has ended
}

// Launch starts a server whose output goes to NAME.log. env is added to ours.
//
// Every server starts here, Arion or not, and stays in our session. Linux divides the processors among sessions
// first, so a server with its own would get another share than its rivals.
func (p *Processes) Launch(name string, env []string, binary string, args ...any) (*Process, error) {
	s := &Process{name: name, log: filepath.Join(p.Dir, name+".log"), done: make(chan struct{})}
	log, err := os.Create(s.log)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	s.cmd = exec.Command(binary, words(args)...)
	s.cmd.Stdout, s.cmd.Stderr, s.cmd.Env = log, log, append(os.Environ(), env...)
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Credential: p.user}
	if err := s.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	go func() {
		defer close(s.done)
		_ = s.cmd.Wait() // how it ended is in the log, and Await tells that it did
	}()
	p.started = append(p.started, s)
	return s, nil
}

// PID is the process's number.
func (s *Process) PID() int { return s.cmd.Process.Pid }

const startTimeout = time.Minute

// AwaitText waits until the server has printed text.
func (s *Process) AwaitText(text string) error {
	return s.await(func() bool {
		b, err := os.ReadFile(s.log)
		return err == nil && bytes.Contains(b, []byte(text))
	})
}

func (s *Process) await(ready func() bool) error {
	const every = 50 * time.Millisecond
	timeout := time.After(startTimeout)
	for !ready() {
		select {
		case <-s.done:
			return fmt.Errorf("%s ended while starting: %s", s.name, s.lastWords())
		case <-timeout:
			return fmt.Errorf("%s is not ready after %s: %s", s.name, startTimeout, s.lastWords())
		case <-time.After(every):
		}
	}
	return nil
}

// lastWords is the end of the log.
func (s *Process) lastWords() string {
	const most = 500
	b, err := os.ReadFile(s.log)
	if err != nil {
		return err.Error()
	}
	return string(bytes.TrimSpace(b[max(0, len(b)-most):]))
}

// Running says whether the process has not ended.
func (s *Process) Running() bool {
	select {
	case <-s.done:
		return false
	default:
		return true
	}
}

// Stop kills all servers, including those that are paused or have a backlog.
func (p *Processes) Stop() {
	for _, s := range p.started {
		if p.forks && s.cmd.Process.Signal(os.Interrupt) == nil { // a kill would leave its children behind
			select {
			case <-s.done:
			case <-time.After(startTimeout):
			}
		}
		_ = s.cmd.Process.Kill() // it may have ended
		<-s.done
	}
	p.started = nil
}

// lastAnswers is how long a load that was interrupted may wait for answers.
const lastAnswers = 30 * time.Second

// Output runs a program, and returns what it has printed and used. When ctx ends, the program is interrupted,
// which is no error if it then exits with status 0.
func Output(ctx context.Context, program string, args ...any) ([]byte, *syscall.Rusage, error) {
	var out bytes.Buffer
	used, err := RunTo(ctx, &out, program, args...)
	if err != nil {
		return nil, nil, fmt.Errorf("%w %s", err, bytes.TrimSpace(out.Bytes()))
	}
	return out.Bytes(), used, nil
}

// RunTo is like Output, but writes the program's standard output to out.
func RunTo(ctx context.Context, out io.Writer, program string, args ...any) (*syscall.Rusage, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, words(args)...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = lastAnswers
	cmd.Stdout, cmd.Stderr = out, &stderr
	err := cmd.Run()
	if cmd.ProcessState == nil || !cmd.ProcessState.Success() {
		return nil, fmt.Errorf("%s: %w: %s", cmd, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return cmd.ProcessState.SysUsage().(*syscall.Rusage), nil
}

// Converse starts a program that answers on standard output what it reads from standard input. env is added to ours.
// end closes its input, and waits for it.
func Converse(env []string, program string, args ...any) (_ *bufio.ReadWriter, end func() error, _ error) {
	cmd := exec.Command(program, words(args)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := cmp.Or(inErr, outErr, cmd.Start()); err != nil {
		return nil, nil, err
	}
	end = func() error { return errors.Join(in.Close(), cmd.Wait()) }
	return bufio.NewReadWriter(bufio.NewReader(out), bufio.NewWriter(in)), end, nil
}

// Find returns an error unless the program is installed.
func Find(program string) error {
	_, err := exec.LookPath(program)
	return err
}

func words(args []any) (all []string) {
	for _, arg := range args {
		all = append(all, fmt.Sprint(arg))
	}
	return all
}
