//go:build linux

package shell_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// promptEnv makes the test binary a shell: the tests below run it in a
// pseudo-terminal.
const promptEnv = "ARION_TEST_PROMPT"

func TestMain(m *testing.M) {
	if metas := os.Getenv(promptEnv); metas != "" {
		os.Exit(shell.Run(context.Background(), shell.Options{
			Metas: strings.Split(metas, ","), Table: "temp", Timeout: 3 * time.Second, Format: render.Table, Bytes: render.Quoted,
			Version: "arion test", Profiles: profile.Store{Path: os.Getenv("ARION_PROFILES")},
		}))
	}
	if os.Getenv(echoEnv) != "" {
		echoLines()
		return
	}
	time.Local = time.UTC // the golden files have columns that are as wide as a time in UTC
	os.Exit(m.Run())
}

// terminal is a shell in a pseudo-terminal, and what it has shown so far.
type terminal struct {
	t      *testing.T
	master *os.File
	cmd    *exec.Cmd
	exit   chan error

	mu    sync.Mutex
	shown bytes.Buffer
}

func openTerminal(t *testing.T, cluster *fakekv.Cluster, env ...string) *terminal {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Skip("no pseudo-terminals here: ", err)
	}
	var number, unlock int32
	ioctl(t, master, syscall.TIOCGPTN, unsafe.Pointer(&number))
	ioctl(t, master, syscall.TIOCSPTLCK, unsafe.Pointer(&unlock))
	size := [4]uint16{40, 120}
	ioctl(t, master, syscall.TIOCSWINSZ, unsafe.Pointer(&size))
	slave, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	require.NoError(t, err)
	dir := t.TempDir()
	x := &terminal{t: t, master: master, exit: make(chan error, 1)}
	x.cmd = exec.Command(os.Args[0])
	x.cmd.Stdin, x.cmd.Stdout, x.cmd.Stderr = slave, slave, slave
	x.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	x.cmd.Env = append(append(os.Environ(), promptEnv+"="+strings.Join(cluster.Metas(), ","), "TERM=xterm", "NO_COLOR=",
		"ARION_HISTORY="+filepath.Join(dir, "history"), "ARION_PROFILES="+filepath.Join(dir, "profiles")), env...)
	require.NoError(t, x.cmd.Start())
	slave.Close()
	go x.read()
	go func() { x.exit <- x.cmd.Wait() }()
	t.Cleanup(func() {
		_ = x.cmd.Process.Kill() // it may be gone
		master.Close()
	})
	x.waits("temp> ")
	return x
}

func ioctl(t *testing.T, f *os.File, request uintptr, arg unsafe.Pointer) {
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), request, uintptr(arg))
	require.Zero(t, errno)
}

func (x *terminal) read() {
	buf := make([]byte, 4096)
	for {
		n, err := x.master.Read(buf)
		x.mu.Lock()
		x.shown.Write(buf[:n])
		x.mu.Unlock()
		if err != nil {
			return
		}
	}
}

// types sends keys and forgets what was shown before.
func (x *terminal) types(keys string) {
	x.mu.Lock()
	x.shown.Reset()
	x.mu.Unlock()
	_, err := x.master.WriteString(keys)
	require.NoError(x.t, err)
}

// waits for texts on the screen, one behind the other.
func (x *terminal) waits(texts ...string) {
	x.t.Helper()
	require.Eventually(x.t, func() bool {
		x.mu.Lock()
		defer x.mu.Unlock()
		rest, found := x.shown.String(), true
		for _, text := range texts {
			if _, rest, found = strings.Cut(rest, text); !found {
				return false
			}
		}
		return true
	}, 15*time.Second, 5*time.Millisecond, "no %q in %q", texts, &x.shown)
}

// line sends a line and waits for text and the next prompt.
func (x *terminal) line(line, text string) {
	x.t.Helper()
	x.types(line + "\r")
	x.waits(text, editing, "temp")
}

// editing is what the shell sends before each new prompt, and not when it draws a line again. Until that
// prompt the terminal is not in raw mode, and would itself take control keys.
const editing = "\x1b[?2004h"

const (
	ctrlC = "\x03"
	ctrlD = "\x04"
	ctrlR = "\x12"
	ctrlU = "\x15"
)

func TestPromptInATerminal(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 8)
	cluster.CreateTable("warehouse", 8)
	x := openTerminal(t, cluster)

	x.line("set user1 name Ada", "OK")
	x.line("get user1 name", `"Ada"`)
	x.types("table sh\t")
	x.waits("show ")
	x.types("ware\t")
	x.waits("warehouse ")
	x.types(ctrlU + "envs set defau\t")
	x.waits("default_ttl ")
	x.types(ctrlU + "node drain 127\t")
	x.waits("127.0.0.1:")
	x.types(ctrlU + "full_scan --max_c\t")
	x.waits("--max_count ")
	x.types(ctrlU + "set user1 ")
	x.waits("<sort_key> <value> [ttl_in_seconds]")
	x.types(ctrlU)

	// Quotes and backslashes ask for more.
	x.types("set user1 note \"two\r")
	x.waits("....> ")
	x.line("lines\"", "OK")
	x.line("get user1 note", `"two\nlines"`)
	x.line(`get user1 \q`, "^")
	x.line("gte user1 name", "did you mean: get")
	x.types("use nowhere\r")
	x.waits("no table \"nowhere\" exists yet", editing, "nowhere")
	x.line("use temp", "OK")

	// History: search, and lines with a leading blank are not kept.
	x.line(" get user1 secretly", "Not found")
	x.types(ctrlR + "Ad")
	x.waits("set user1 name ")
	x.line("", "OK")

	// What is pasted is one line, run when Enter is pressed.
	x.types("\x1b[200~get user1 name\rget user1 note\r\x1b[201~")
	x.waits("get user1 note")
	x.line("", `"two\nlines"`)
	x.waits(`"Ada"`)

	// Administration needs enable; what destroys asks.
	x.line("drop warehouse", "READ_ONLY")
	x.types("enable\r")
	x.waits(editing, "!")
	x.types("drop warehouse\r")
	x.waits("type warehouse to confirm: ")
	x.line("warehouse", "is dropped")
	x.types("exit\r")
	x.ends(0)
}

// Random bytes as keys and values: what get prints is pasted back as it stands, and
// nothing of it reaches the terminal as a control.
func TestRandomBytesPastedInATerminal(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 8)
	x := openTerminal(t, cluster)
	random := seed.Rand(t)
	for i := range 8 {
		hashKey, value := bytesUpTo(random, 20), bytesUpTo(random, 60)
		cluster.Put("temp", hashKey, []byte("s"), value)
		key, want := string(render.AppendQuoted(nil, hashKey)), string(render.AppendQuoted(nil, value))
		x.types("\x1b[200~get " + key + " s\x1b[201~\r")
		x.waits(want+"\r\n", editing, "temp")
		copied := fmt.Sprintf("copy%d", i)
		x.types("\x1b[200~set " + copied + " s " + want + "\x1b[201~\r")
		x.waits("OK\r\n", editing, "temp") // what was typed may have the letters, but no line's end
		got, found := cluster.Value("temp", []byte(copied), []byte("s"))
		require.True(t, found)
		require.Equal(t, value, got)
	}
	x.types("exit\r")
	x.ends(0)
}

func TestLargePasteIsNotDrawnForEachCharacter(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 8)
	x := openTerminal(t, cluster)
	value := "[" + strings.Repeat(`{"city": "東京"}, `, 10_000) + "1]"
	for key, form := range map[string]string{"bracketed": "\x1b[200~%s\x1b[201~", "plain": "%s"} {
		x.line(fmt.Sprintf(form, "set "+key+" s "+value), "OK")
		got, _ := cluster.Value("temp", []byte(key), []byte("s"))
		require.Equal(t, value, string(got))
		x.mu.Lock()
		drawn := x.shown.Len()
		x.mu.Unlock()
		if key == "bracketed" { // otherwise it depends on the pieces in which the text arrives
			require.Less(t, drawn, 2*len(value))
		}
	}
}

func TestPromptUnderExpect(t *testing.T) {
	if _, err := exec.LookPath("expect"); err != nil {
		skip.Missing(t, "expect")
	}
	const script = `set timeout 60
		spawn $env(PROGRAM)
		expect_after timeout {exit 1}
		expect -re {temp> $}
		for {set i 0} {$i < 20} {incr i} {send "set $env(TERM) $i v\r"}
		send "exit\r"
		expect eof`
	for _, term := range []string{"xterm", "dumb"} {
		cluster := fakekv.Start(t, fakekv.Options{})
		cluster.CreateTable("temp", 8)
		cmd := exec.Command("expect", "-c", script)
		cmd.Env = append(os.Environ(),
			"PROGRAM="+os.Args[0], "TERM="+term, promptEnv+"="+cluster.Metas()[0], "ARION_HISTORY="+os.DevNull)
		shown, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", shown)
		require.Equal(t, 20, cluster.Len("temp"), "%s", shown)
		require.Equal(t, term != "dumb", bytes.ContainsRune(shown, '\x1b'))
	}
}

func bytesUpTo(random *rand.Rand, most int) []byte {
	b := make([]byte, 1+random.IntN(most))
	for i := range b {
		b[i] = byte(random.UintN(256))
	}
	return b
}

// ends waits for the shell to leave.
func (x *terminal) ends(status int) {
	x.t.Helper()
	select {
	case <-x.exit:
		require.Equal(x.t, status, x.cmd.ProcessState.ExitCode())
	case <-time.After(10 * time.Second):
		x.t.Fatalf("the shell does not end; it shows %q", x.shown.String())
	}
}

// Ctrl-C stops a verb, also when it comes often; at an empty line two leave.
func TestInterruptsInATerminal(t *testing.T) {
	skip.IfShort(t)
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 8)
	x := openTerminal(t, cluster, "NO_COLOR=1")
	x.types("watch 100ms get a b\r")
	x.waits("Not found")
	x.types("q")
	x.waits("temp> ")
	x.types("exit\r")
	x.ends(0)
	x = openTerminal(t, cluster)
	for _, key := range []string{ctrlC, "q"} {
		x.types("watch 100ms get a b\r")
		x.waits("Not found")
		x.types(key)
		x.waits("temp> ")
	}
	cluster.Script(fakekv.Match{RPC: "GET"}, 0, fakekv.Action{Silence: true})
	x.types("timeout 60000\r")
	x.waits("OK")
	before := cluster.Count("GET")
	x.types("get a b\r")
	require.Eventually(t, func() bool { return cluster.Count("GET") > before }, 10*time.Second, time.Millisecond)
	x.types(ctrlC + ctrlC) // typing forgets what was shown
	x.waits("interrupted")
	x.waits("temp> ")
	x.types("key encode still here\r")
	x.waits("0005", "temp> ") // the line itself stands behind a prompt, too
	x.types(ctrlC + ctrlC + ctrlC)
	x.line("key encode still here", "0005")
	time.Sleep(time.Second) // so long Ctrl-C is still meant for the command
	x.types(ctrlC)
	x.waits("press Ctrl-C again to exit", editing, "temp> ")
	x.types(ctrlC)
	x.ends(0)
}

// A signal that comes when no command runs any more, and no line is read yet, ends nothing.
func TestLateInterrupt(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 8)
	x := openTerminal(t, cluster)
	require.NoError(t, x.cmd.Process.Signal(os.Interrupt))
	x.line("key encode still here", "0005")
	x.types("exit\r")
	x.ends(0)
}

func TestEndOfInputLeaves(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 8)
	x := openTerminal(t, cluster)
	x.types(ctrlD)
	x.ends(0)
}

// Without meta servers the prompt says so and nothing hangs.
func TestStalePrompt(t *testing.T) {
	skip.IfShort(t)
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 8)
	x := openTerminal(t, cluster)
	x.line("get a b", "Not found")
	cluster.Meta(0).Stop()
	require.Eventually(t, func() bool {
		x.types("\r")
		time.Sleep(200 * time.Millisecond) // a person who presses Enter now and then
		x.mu.Lock()
		defer x.mu.Unlock()
		return strings.Contains(x.shown.String(), "(stale)")
	}, 20*time.Second, 10*time.Millisecond)
	x.types("table list\r")
	x.waits("error:")
	x.types("table show \t") // completion must not hang
	x.types(ctrlU + "exit\r")
	x.ends(0)
}

func TestEventsAreShownInTheLocalTimeZone(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 8)
	newWorld(cluster)
	for zone, want := range map[string]string{
		"UTC":                 "2026-12-17T09:33:20Z",
		"Asia/Kathmandu":      "2026-12-17T15:18:20+05:45",
		"America/Los_Angeles": "2026-12-17T01:33:20-08:00",
	} {
		x := openTerminal(t, cluster, "TZ="+zone, "NO_COLOR=1")
		x.types("cluster events -n 1\r")
		x.waits(fmt.Sprintf("%-*s  level", len(want), "time"), want+"  info")
	}
}
