package console_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/console"
)

// In each model a record is created, edited and deleted, and what somebody else wrote meanwhile is kept.
func TestEditRecord(t *testing.T) {
	s := newStage(t)
	for _, m := range []struct {
		model          string
		key            map[string]string
		get, interfere string
	}{
		{"records", map[string]string{"Hash key": "-ada", "Sort key": `é "x"`}, `get "-ada" 'é "x"'`, `set "-ada" 'é "x"' '{"name":"Augusta"}'`},
		{"ordered", map[string]string{"Key": "/ada"}, "get /ada", `set /ada '{"name":"Augusta"}'`},
		{"bins", map[string]string{"Set": "users", "Key": "ada"}, "bins get users ada", "bins operate users ada write name=Augusta"},
	} {
		t.Log(m.model)
		s.run("", "table create "+m.model+" --model "+m.model)
		s.open("data/" + m.model)
		s.shows("No record was found.")
		create := func() {
			s.press("New record")
			for label, text := range m.key {
				s.fill(label, text)
			}
			s.save(`{"name":"Ada","id":9223372036854775807}`)
		}
		create()
		s.shows("1 record")
		create()
		s.shows("There is a record with this key already")

		s.openRecord(m.model)
		require.Contains(t, evaluate[string](s, `document.querySelector('textarea').value`), `"id": 9223372036854775807`)
		s.keep("record-" + m.model)
		s.run(m.model, m.interfere)
		s.save(`{"name":"Lost"}`)
		s.shows("Somebody else has changed the record")
		s.accessible()
		s.press("Cancel")
		s.press("Delete")
		s.press("Confirm")
		s.shows("Somebody else has changed the record")
		require.Contains(t, s.run(m.model, m.get), "Augusta")

		s.openRecord(m.model)
		s.accessible()
		s.save(`{"name":"Lovelace"}`)
		s.shows("--if_")
		s.press("Go")
		s.shows("err :=")
		s.press("Python")
		s.shows("client = ")
		require.Contains(t, s.run(m.model, m.get), "Lovelace")

		s.openRecord(m.model)
		s.press("Delete")
		s.press("Confirm")
		s.shows("No record was found.")
	}
}

func (s *stage) openRecord(table string) {
	s.Helper()
	s.open("data/" + table)
	s.do(chromedp.Click(`//ul[@aria-label="Records"]//button`))
	s.shows(" bytes")
}

// save replaces the value of the open record.
func (s *stage) save(value string) {
	s.Helper()
	evaluate[bool](s, `document.querySelector('textarea').select(), true`)
	s.do(chromedp.SendKeys("textarea", value))
	s.press("Save")
	s.press("Confirm")
}

func TestLiveChanges(t *testing.T) {
	s := newStage(t)
	s.table("users")
	s.open("changes/users")
	s.press("Keep changes for an hour …")
	s.press("Confirm")
	s.shows("Waiting for the next change.")
	s.run("users", "set ada name Lovelace")
	s.shows("Lovelace")
	s.run("users", "del ada name")
	s.shows("delete")
	require.Equal(t, 2, evaluate[int](s, `document.querySelectorAll('tbody tr').length`), "each comes once")
	s.keep("changes")
}

// This one needs no browser: it is the server that must refuse.
func TestHiddenContents(t *testing.T) {
	s := serve(t, oneMeta, "")
	s.table("users")
	s.run("users", "set ada name Lovelace")
	hide := func(value string) {
		_, err := admin.New(s.client).RemoteCommand(t.Context(), s.cluster.Metas()[0], "setting", "hide_contents", value)
		require.NoError(t, err)
	}
	s.run("users", "envs set replica.slow_query_threshold 20 replica.write_throttling 1*delay*50")
	report := func(verb, want string) (text string) {
		s.cluster.Eventually(verb+" shows "+want, func() error {
			for range 3 {
				require.NoError(t, s.client.Table("users").Set(t.Context(), []byte("secret"), nil, nil))
			}
			if text = s.run("", verb); !strings.Contains(text, want) {
				return errors.New(text)
			}
			return nil
		})
		return text
	}
	for range 400 {
		_, err := s.client.Table("users").Exist(t.Context(), []byte("secret"), nil)
		require.NoError(t, err)
	}
	hide("on")
	require.NotContains(t, report("HOT-KEYS", "(hidden)"), "secret")
	require.NotContains(t, report("slow_log", "(hidden)"), "secret")
	require.Contains(t, s.run("", "cluster settings hide_contents off"), "is not changed in the console")
	for _, line := range []string{"get ada name", "FULL-SCAN", "compare_exchange ada name a b", "incr ada name 0", "bins scan", "detect_hotkey"} {
		require.Contains(t, s.run("users", line), "hides records", line)
	}
	require.Contains(t, s.call("GET", "changes?table=users", ""), "hides records")
	require.Contains(t, s.run("", "cluster events"), "hide_contents set to on")
	hide("off")
	report("slow_log", "secret")
	require.Contains(t, s.run("users", "get ada name"), "Lovelace")
}

// call asks the API as a script does.
func (s *stage) call(method, path, body string) string {
	request, err := http.NewRequestWithContext(s.Context(), method, strings.Replace(s.pages, console.Path, console.API, 1)+path, strings.NewReader(body))
	require.NoError(s, err)
	reply, err := http.DefaultClient.Do(request)
	require.NoError(s, err)
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	require.NoError(s, err)
	return string(text)
}
