package obs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestNewLogger(t *testing.T) {
	for _, tc := range []struct {
		level, format string
		want          logrus.Level
		json          bool
	}{
		{"debug", "json", logrus.DebugLevel, true},
		{"warn", "text", logrus.WarnLevel, false},
		{"nonsense", "nonsense", logrus.InfoLevel, false},
	} {
		var out bytes.Buffer
		l := NewLogger(tc.level, tc.format, &out)
		require.Equal(t, tc.want, l.Level)
		l.WithField("table", "t1").Error("text")
		require.Equal(t, tc.json, json.Valid(out.Bytes()), out.String())
		require.Contains(t, out.String(), "t1")
	}
	require.NotNil(t, NewLogger("info", "text", nil).Out)
}

func TestThrottle(t *testing.T) {
	now := time.Unix(1000, 0)
	th := NewThrottle(10 * time.Second)
	th.now = func() time.Time { return now }
	l, hook := test.NewNullLogger()
	entry := logrus.NewEntry(l)
	say := func(key string) { th.Log(entry, logrus.WarnLevel, key, "text") }

	say("a")
	say("a")
	say("a")
	say("b")
	require.Len(t, hook.AllEntries(), 2)
	now = now.Add(10 * time.Second)
	say("a")
	require.Equal(t, 2, hook.LastEntry().Data["suppressed"])
	say("b")
	require.NotContains(t, hook.LastEntry().Data, "suppressed")
	for i := range 3 * maxThrottleKeys {
		th.Allow(fmt.Sprint(i))
	}
	require.LessOrEqual(t, len(th.keys), maxThrottleKeys)
}

func TestMemberlistLines(t *testing.T) {
	for _, tc := range []struct {
		line  string
		level logrus.Level
		text  string
	}{
		{"[DEBUG] memberlist: Stream connection from=1.2.3.4:5\n", logrus.DebugLevel, "Stream connection from=1.2.3.4:5"},
		{"[INFO] memberlist: Suspect n1 has failed", logrus.InfoLevel, "Suspect n1 has failed"},
		{"2026/01/02 03:04:05 [WARN] memberlist: Refuting", logrus.WarnLevel, "Refuting"},
		{"[ERR] memberlist: Push/Pull failed: x [y]", logrus.WarnLevel, "Push/Pull failed: x [y]"},
		{"no level at all", logrus.InfoLevel, "no level at all"},
		{"[odd] bracket", logrus.InfoLevel, "[odd] bracket"},
		{"[", logrus.InfoLevel, "["},
		{"", logrus.InfoLevel, ""},
	} {
		level, text := splitMemberlistLine([]byte(tc.line))
		require.Equal(t, tc.level, level, tc.line)
		require.Equal(t, tc.text, text)
	}
}

func TestMemberlistLogWriter(t *testing.T) {
	l, hook := test.NewNullLogger()
	l.SetLevel(logrus.InfoLevel)
	out := log.New(MemberlistLogWriter(logrus.NewEntry(l)), "", 0)
	for i := range 5 {
		out.Printf("[ERR] memberlist: Failed to ping: %d", i)
		out.Printf("[DEBUG] memberlist: detail %d", i)
	}
	require.Len(t, hook.AllEntries(), 1, "repeated errors are throttled, debug is off")
}

func FuzzMemberlistLine(f *testing.F) {
	f.Add("[INFO] memberlist: x: y")
	f.Add("][")
	f.Fuzz(func(t *testing.T, line string) {
		_, text := splitMemberlistLine([]byte(line))
		if !strings.HasPrefix(text, throttleKey(text)) {
			t.Fatal(errors.New("key is not the start of its line"))
		}
	})
}

func TestGossipLinesAreThrottledByKindAndNotByPeer(t *testing.T) {
	log, lines := test.NewNullLogger()
	log.SetLevel(logrus.DebugLevel)
	w := MemberlistLogWriter(logrus.NewEntry(log)).(*memberlistWriter)
	w.throttle = NewThrottle(time.Hour)
	for format, want := range map[string]int{"[ERR] cannot reach node %d": 1, "[ERR] cannot reach seed %d": 1, "[WARN] lost: %d": 1, "[DEBUG] ping: %d": 3} {
		lines.Reset()
		for peer := range 3 {
			fmt.Fprintf(w, format, peer)
		}
		require.Len(t, lines.AllEntries(), want, format)
	}
}
