package console

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/fakekv"
)

// run runs a line on table temp, perhaps with a confirmation.
func (s *site) run(line string, confirm *string) runAnswer {
	s.t.Helper()
	body, err := json.Marshal(runRequest{Line: line, Table: "temp", Confirm: confirm})
	require.NoError(s.t, err)
	return fetch[runAnswer](s, "run", string(body))
}

// check_and_mutate reads lines until one says ok. It must not get the confirmation for ever.
func TestConfirmationIsReadOnce(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	for _, confirm := range []string{"", "set a b"} {
		require.Equal(t, command.ExitUsage, s.run("check_and_mutate k -c a -t exist", &confirm).Exit)
	}
}

func TestNoFlagGetsAroundConfirmation(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	for _, flags := range []string{"--yes", "--yes -o csv", "--yes --like", "--yes --", "--dry-run=false"} {
		s.run("drop temp "+flags, nil)
		s.run("drop temp "+flags, new("other"))
		require.Zero(t, s.kv.Count(frame.RPCDropApp), flags)
	}
}

func TestStatementsAskAsAtThePrompt(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	s.kv.Put("temp", []byte("k"), nil, []byte(`{"n":1}`))
	stored := func() string {
		value, _ := s.kv.Value("temp", []byte("k"), nil)
		return string(value)
	}
	require.Nil(t, s.run("update temp set n += 1 where n > 0", nil).Plan)
	require.Equal(t, `{"n":2}`, stored())
	for _, tc := range [][2]string{{"update temp set n += 1 --yes", `{"n":3}`}, {"delete from temp --yes", ""}} {
		before := stored()
		asked := s.run(tc[0], nil).Plan
		require.NotNil(t, asked, tc[0])
		require.Equal(t, command.ExitRefused, s.run(tc[0], new("")).Exit)
		require.Equal(t, before, stored())
		require.Equal(t, command.ExitOK, s.run(tc[0], &asked.Confirm).Exit)
		require.Equal(t, tc[1], stored())
	}
}

func TestHiddenContents(t *testing.T) {
	for _, setting := range []string{"true", "error: no leader"} {
		s := newSite(t, fakekv.Options{}, unsecured)
		s.kv.Put("temp", []byte("k"), []byte("s"), []byte("v"))
		s.says(map[string]string{"console.hides-contents": setting, "replica.hot-keys": `[{"shard":"1.0","hash_key":"ada"}]`})
		for _, line := range []string{"get k s", "FULL-SCAN", "count k", "incr k n", "bins scan", "detect_hotkey -a 1 -p 0", "remote replica.hot-keys"} {
			require.Equal(t, command.ExitRefused, s.run(line, nil).Exit, line)
		}
		require.Contains(t, string(s.run("HOT-KEYS", nil).Result), `"hash_key":"(hidden)"`)
		s.request(API+"changes?table=temp", "")
		require.Zero(t, s.kv.Count(frame.RPCArionChanges))
		for _, body := range []string{`{"line":"cluster settings hide\\x5fcontents off"}`, `{"words":["cluster settings","hide_contents","off"]}`} {
			require.Equal(t, http.StatusForbidden, s.request(API+"run", body).Code, body)
		}
	}
}

func TestRequestsThatAreNoCommand(t *testing.T) {
	s := &site{Console: New(nil, unsecured)}
	defer s.Close()
	for _, body := range []string{"{", "{}", "[]", `{"words":[]}`, `{"line":"# note"}`, `{"line":"ls; drop temp"}`, `{"line":"get 'k"}`} {
		require.Equal(t, http.StatusBadRequest, s.request(API+"run", body).Code, body)
	}
}

func TestOutputIsNeverCutSilently(t *testing.T) {
	var out output
	_, err := out.Write(make([]byte, maxOutput-1))
	require.NoError(t, err)
	for _, text := range []string{"a row", "}"} { // the second would fit
		_, err = out.Write([]byte(text))
		require.Error(t, err)
	}
	require.True(t, out.full)
}

// Without logins all browsers share their sessions.
func TestRequestsInheritNothing(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	require.Equal(t, command.ExitOK, s.run("create second -p 2", new("")).Exit)
	require.Equal(t, "second", s.run("use second", nil).Table)
	require.Contains(t, fetch[runAnswer](s, "run", `{"line":"get k s","text":true}`).Text, "no table is in use")
	require.NotNil(t, s.run("create third", nil).Plan)
	require.Equal(t, 1, s.kv.Count(frame.RPCCreateApp))
}

func TestCompletionShowsNoFiles(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	for line, want := range map[string][]string{"table ren": {"rename"}, "import /": {}, "get file:/": {}, "get 'tab": {}} {
		require.Equal(t, want, fetch[struct{ Fitting []string }](s, "complete", `{"line":"`+line+`"}`).Fitting, line)
	}
}

// Sorting holds rows back, where the bound on the output does not see them.
func TestSortedScanIsBounded(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	value := make([]byte, 1<<20)
	for i := range maxOutput/len(value) + 1 {
		s.kv.Put("temp", fmt.Append(nil, i), nil, value)
	}
	a := s.run("scan --sort hash_key --columns hash_key", nil)
	require.Equal(t, command.ExitFailed, a.Exit)
	require.Contains(t, string(a.Result), "too large to sort")
}

func TestCommandThatOutlivesItsLoginKeepsNoConnection(t *testing.T) {
	v := New(nil, secured).logins.newVisitor(command.Proof{})
	s := v.session()
	require.NoError(t, v.close())
	v.release(s)
	require.Empty(t, v.sessions)
}

func TestNoWayOfWritingGetsAroundTheBoundOnOutput(t *testing.T) {
	text := strings.Repeat("x", maxOutput+1)
	_, err := io.WriteString(new(output), text)
	require.Error(t, err)
	_, err = io.Copy(new(output), io.LimitReader(strings.NewReader(text), maxOutput+1))
	require.Error(t, err)
}

// The pages send what a user has typed into a form as words.
func TestWordsAreTakenLiterally(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	const value = "a b; drop temp # 'c"
	a := fetch[runAnswer](s, "run", `{"table": "temp", "line": "drop temp", "words": ["set", "k", "s", "`+value+`"]}`)
	require.Equal(t, command.ExitOK, a.Exit)
	require.Nil(t, a.Plan, "a record needs no confirmation")
	require.Contains(t, string(s.run("get k s", nil).Result), value)
}

func TestLiteralWordIsStoredAsItIs(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	for _, value := range []string{"--help", "-", "-x", "hex:41", "i64:1", "--literal"} {
		a := fetch[runAnswer](s, "run", `{"table": "temp", "words": ["set", "k", "s", "--literal", "`+value+`"]}`)
		require.Equal(t, command.ExitOK, a.Exit, value)
		require.Contains(t, string(s.run("get k s", nil).Result), `"`+value+`"`)
	}
}

func TestMetaServerNamesTheServersOfRecords(t *testing.T) {
	w := httptest.NewRecorder()
	New(nil, unsecured).ServeHTTP(w, httptest.NewRequest(http.MethodPut, "http://localhost"+API+"tables/temp/records/a/b", nil))
	require.Equal(t, http.StatusMisdirectedRequest, w.Code)
	require.Contains(t, w.Body.String(), "replica server")
}

func TestAnswerIsEitherTextOrJSON(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	for _, line := range []string{"table list", "table show nosuch"} {
		asJSON, asText := s.run(line, nil), fetch[runAnswer](s, "run", `{"text": true, "line": "`+line+`"}`)
		require.Equal(t, line == "table list", asJSON.Exit == command.ExitOK)
		require.Equal(t, asJSON.Exit, asText.Exit)
		require.True(t, asJSON.Result != nil && asJSON.Text == "", asJSON)
		require.True(t, asText.Result == nil && asText.Text != "", asText)
	}
}

func TestBurstOfCommandsLeavesFewSessions(t *testing.T) {
	v := New(nil, secured).logins.newVisitor(command.Proof{User: "ada"})
	defer v.close()
	taken := map[*command.Session]bool{}
	for range 2 * idleSessions {
		taken[v.session()] = true
	}
	require.Len(t, taken, 2*idleSessions, "a session runs one command at a time")
	for s := range taken {
		require.Equal(t, v.proof, s.Proof)
		v.release(s)
	}
	require.Len(t, v.sessions, idleSessions)
	require.True(t, taken[v.session()])
}

// paste runs text as the Shell page does. It confirms plans if agree is set, and returns them and the output.
func (s *site) paste(text string, agree bool) (plans []plan, output string) {
	for req := (runRequest{Line: text, Table: "temp", Text: true, At: new(0)}); ; {
		body, err := json.Marshal(req)
		require.NoError(s.t, err)
		a := fetch[runAnswer](s, "run", string(body))
		output += a.Text
		switch {
		case a.Plan != nil:
			plans, req.Confirm = append(plans, *a.Plan), &a.Plan.Confirm
			if !agree {
				return plans, output
			}
		case a.Next == 0:
			return plans, output
		default:
			req = runRequest{Line: text, Table: a.Table, Text: true, At: &a.Next}
		}
	}
}

func TestPastedTextRunsAsAtThePrompt(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	for _, tc := range []struct {
		text         string
		added, plans int
	}{
		{"set a 1 v\nget a missing\nset a 2 v; set a 3 v", 3, 0},
		{"multi_del a 1\nget a 2", -1, 0},
		{"set b 1 v\nnonsense\nset b 2 v", 1, 0},
		{"-- only a comment\n", 0, 0},
		{"check_and_mutate c -c s -t exist\nset a 1 60\nok\nset c 2 v", 1, 0},
		{"delete from temp\nwher n = 1", 0, 0},
		{"set d 1 {\"n\":1}\ndelete from temp\nwhere n = 1\nmulti_set d 1 [1, 2, 3]\nset d 5 v", 3, 2},
	} {
		before := s.kv.Len("temp")
		plans, output := s.paste(tc.text, true)
		require.Len(t, plans, tc.plans, "%q: %s", tc.text, output)
		require.Equal(t, tc.added, s.kv.Len("temp")-before, "%q: %s", tc.text, output)
	}
	for _, body := range []string{`{"line":"ls","at":1}`, `{"line":"ls","at":-1}`, `{"line":"ls\nget 'k","at":0}`} {
		require.Equal(t, http.StatusBadRequest, s.request(API+"run", body).Code, body)
	}
}

func TestAmbiguousWriteNeedsConfirmation(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	plans, _ := s.paste("set autocommit = 0\nset k s v", false)
	require.Len(t, plans, 1)
	require.Contains(t, plans[0].Radius, "is not SQL's SET")
	require.Zero(t, s.kv.Len("temp"))

	require.NotEqual(t, command.ExitOK, s.run("set autocommit = 0", nil).Exit)
	require.Zero(t, s.kv.Len("temp"))

	a := s.run("set autocommit = 0", new(""))
	require.Equal(t, command.ExitOK, a.Exit)
	require.Len(t, a.Warnings, 1)
	require.Len(t, a.WarningCodes, 1)
	require.Equal(t, 1, s.kv.Len("temp"))
}

func TestAnswerHasTheWarningsOfARead(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	s.kv.Put("temp", []byte("h"), []byte("s"), []byte(`{"status":"open"}`))
	a := s.run(`scan --where 'Status = "open"'`, nil)
	require.Equal(t, []string{"field-without-values"}, a.WarningCodes)
	require.Contains(t, a.Warnings[0], "did you mean status?")
	require.Empty(t, s.run(`scan --where 'status = "paid"'`, nil).Warnings)
}

// A query that reads ahead writes its trace while the previous page is printed.
func TestOutputKeepsConcurrentWrites(t *testing.T) {
	const writers, writes = 4, 200_000
	var out output
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			for range writes {
				_, _ = out.Write([]byte{'x'})
			}
		})
	}
	all.Wait()
	require.Equal(t, writers*writes, len(out.written))
}
