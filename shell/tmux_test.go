//go:build linux

package shell_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/lineedit"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// echoEnv makes the test binary run echoLines.
const echoEnv = "ARION_TEST_ECHO"

// echoLines prints each line that is entered. bashEcho does the same with the editor of bash.
func echoLines() {
	fmt.Println("earlier output")
	editor := lineedit.New()
	for {
		line, err := editor.ReadLine(lineedit.Request{Prompt: "db> "})
		if err != nil {
			return
		}
		fmt.Printf("<%s>\n", line)
	}
}

const bashEcho = `echo earlier output; while IFS= read -erp 'db> ' line; do printf '<%s>\n' "$line"; done`

// pane is a program in a tmux server of its own.
type pane struct {
	t      *testing.T
	socket string
}

func openPane(t *testing.T, width, height int, program ...string) pane {
	if _, err := exec.LookPath("tmux"); err != nil {
		skip.Missing(t, "tmux")
	}
	p := pane{t, filepath.Join(t.TempDir(), "s")}
	p.tmux(append([]string{"new-session", "-d", "-x", strconv.Itoa(width), "-y", strconv.Itoa(height)}, program...)...)
	t.Cleanup(func() { p.tmux("kill-server") })
	p.shows("earlier output\ndb>\ncursor 4,1")
	return p
}

func openEditor(t *testing.T, width, height int) pane {
	return openPane(t, width, height, "env", echoEnv+"=1", os.Args[0])
}

func (p pane) tmux(args ...string) string {
	cmd := exec.Command("tmux", append([]string{"-u", "-f", os.DevNull, "-S", p.socket}, args...)...)
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "INPUTRC="+os.DevNull)
	out, err := cmd.CombinedOutput()
	require.NoError(p.t, err, "%s", out)
	return string(out)
}

func (p pane) press(keys ...string) { p.tmux(append([]string{"send-keys", "--"}, keys...)...) }

func (p pane) paste(text string) { p.tmux("set-buffer", text, ";", "paste-buffer", "-p") }

// screen returns all rows, also those that have scrolled away, and the cursor's place among them.
func (p pane) screen() string {
	const place = "cursor #{cursor_x},#{e|+:#{cursor_y},#{history_size}}"
	rows, cursor, _ := strings.Cut(p.tmux("capture-pane", "-p", "-S", "-", ";", "display", "-p", place), "cursor")
	return strings.TrimRight(rows, "\n") + "\ncursor" + strings.TrimRight(cursor, "\n")
}

func (p pane) shows(want string) {
	p.t.Helper()
	becomeEqual(p.t, func() (string, string) { return want, p.screen() })
}

func becomeEqual(t *testing.T, look func() (want, got string)) {
	t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	want, got := look()
	for want != got && time.Now().Before(deadline) {
		time.Sleep(20 * time.Millisecond)
		want, got = look()
	}
	require.Equal(t, want, got)
}

// randomKeys avoids two faults of bash 5.2. It loses combining marks when it draws. And it joins two kills if the
// text between them has arrived together with the second, so each text is followed by two keys that cancel out.
func randomKeys(random *rand.Rand) (keys []string) {
	texts := []string{"set ", "a_b", " ", `{"n":12}`, "город ", "Größe", "東京都", "한글 ", "🙂"}
	edits := strings.Fields(`Home End Left Left Right C-a C-e C-b C-f C-Left C-Right M-Left M-Right M-b M-f
		BSpace DC C-w C-w M-BSpace M-d C-k C-u C-y C-y C-t`)
	for range 1 + random.IntN(8) {
		if random.IntN(2) == 0 {
			keys = append(keys, texts[random.IntN(len(texts))], "C-b", "C-f")
		} else {
			keys = append(keys, edits[random.IntN(len(edits))])
		}
	}
	return keys
}

func TestEditingAsInBash(t *testing.T) {
	skip.IfShort(t)
	compareWithBash(t, seed.Rand(t), 2)
}

func TestEditingAsInBashAtLength(t *testing.T) {
	skip.IfShort(t)
	random := seed.Rand(t)
	for n := range 10 {
		t.Run(strconv.Itoa(n), func(t *testing.T) { compareWithBash(t, random, 5) })
	}
}

// compareWithBash presses the same keys in both editors. Each batch ends with a letter that has not occurred yet,
// so a screen that shows it is not an old one.
func compareWithBash(t *testing.T, random *rand.Rand, lines int) {
	width := 20 + random.IntN(20)
	ours, bash := openEditor(t, width, 30), openPane(t, width, 30, "bash", "-c", bashEcho)
	compare := func(sign string, keys ...string) {
		t.Logf("%q", keys)
		ours.press(keys...)
		bash.press(keys...)
		becomeEqual(t, func() (want, got string) {
			want = bash.screen()
			if !strings.Contains(want, sign) {
				want += "\nbash has yet to show " + sign
			}
			return want, ours.screen()
		})
	}
	letter := 'Ā'
	for range lines {
		for range 10 {
			letter++
			compare(string(letter), append(randomKeys(random), string(letter))...)
		}
		compare(">\ndb>\ncursor 4,", "Enter")
	}
}

func TestResizingKeepsEarlierOutput(t *testing.T) {
	skip.IfShort(t)
	p := openEditor(t, 40, 10)
	above := "earlier output\n"
	for n := range 5 { // so that the prompt is in the last row
		p.press("Enter")
		above += "db>\n<>\n"
		p.shows(fmt.Sprintf("%sdb>\ncursor 4,%d", above, 3+2*n))
	}
	line := "db> " + strings.Repeat("abcdefg", 8)
	p.press(line[len("db> "):])
	for _, width := range []int{40, 25, 70, 21, 32, 50} {
		p.resize(width)
		p.press("Home", "X", "End")
		line = strings.Replace(line, " ", " X", 1)
		rows := ""
		for at := 0; at < len(line); at += width {
			rows += line[at:min(at+width, len(line))] + "\n"
		}
		p.shows(fmt.Sprintf("%s%scursor %d,%d", above, rows, len(line)%width, 11+len(line)/width))
	}
}

// resize waits until the program can see the new width, which tmux passes on with a delay.
func (p pane) resize(width int) {
	tty := p.tmux("resize-window", "-x", strconv.Itoa(width), ";", "display", "-p", "#{pane_tty}")
	becomeEqual(p.t, func() (want, got string) {
		size, err := exec.Command("stty", "-F", strings.TrimSpace(tty), "size").Output()
		require.NoError(p.t, err)
		return strconv.Itoa(width), strings.Fields(string(size))[1]
	})
}

func TestCombiningMarksAtTheEndOfARow(t *testing.T) {
	p := openEditor(t, 16, 5)
	p.press("set k s cafe")
	p.shows("earlier output\ndb> set k s cafe\ncursor 0,2")
	p.press("\u0301", "s", "Left", "Left")
	p.shows("earlier output\ndb> set k s cafe\u0301\ns\ncursor 15,1")
	p.press("f")
	p.shows("earlier output\ndb> set k s caff\ne\u0301s\ncursor 0,2")
}

func TestTextTallerThanTheScreen(t *testing.T) {
	p := openEditor(t, 20, 4)
	p.paste("a\nb\nc\nd\ne\nf")
	p.shows("earlier output\nd\ne\nf\ncursor 1,3")
	p.press("Home", "X")
	p.shows("earlier output\ndb> Xa\nb\nc\ncursor 5,1")
	p.press("Enter")
	p.shows("earlier output\ndb> Xa\nb\nc\nd\ne\nf\n<Xa\nb\nc\nd\ne\nf>\ndb>\ncursor 4,13")
}
