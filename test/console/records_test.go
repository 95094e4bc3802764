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
		s.shows("No records found.")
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
		s.shows("A record with this key already exists")

		s.openRecord(m.model)
		require.Contains(t, evaluate[string](s, `document.querySelector('textarea').value`), `9223372036854775807`)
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
		s.shows(map[bool]string{true: "if_version=", false: "client = "}[m.model == "records"])
		require.Contains(t, s.run(m.model, m.get), "Lovelace")

		s.openRecord(m.model)
		s.press("Delete")
		s.press("Confirm")
		s.shows("No records found.")
	}
}

// Records are listed under their hash key with their TTLs, and ordered keys as a tree. Each heading narrows the search.
func TestBrowseRecords(t *testing.T) {
	s := newStage(t)
	s.table("users")
	for _, line := range []string{"set ada name Lovelace", "set ada session 1f3a 7200", "set alan name Turing"} {
		s.run("users", line)
	}
	s.open("data/users")
	s.shows("ada 2 records listed")
	s.shows("minutes left")
	s.shows("no TTL")
	s.do(chromedp.Click(`//button[@aria-label="Only this: alan"]`))
	s.until(`!document.body.innerText.includes("Lovelace")`)
	s.do(chromedp.Click(`//button[@aria-pressed][contains(., "Turing")]`))
	s.press("curl")
	s.shows("?hash_key=alan&sort_key=name")
	s.keep("hash-key")

	for _, order := range []string{"hierarchical", "natural"} {
		s.run("", "table create "+order+" --model ordered --envs storage.key_order="+order)
		for _, key := range []string{"top", "/jobs/7", "/jobs/8", "/jobs/done/1", "/locks/a"} {
			s.run(order, "set "+key+" x")
		}
		s.open("data/" + order)
		s.shows("/jobs/ 3 records listed")
		s.shows("done/ 1 record listed")
		s.accessible()
		s.keep("tree-" + order)
		s.do(chromedp.Click(`//button[@aria-label="List its keys: /jobs/"]`))
		s.until(`!document.body.innerText.includes("/locks/")`)
		s.shows(map[string]string{"hierarchical": "/jobs/ 2 records listed", "natural": "/jobs/ 3 records listed"}[order])
	}
}

// Settings are entered with units and in forms, and stored as the servers want them.
func TestSettingForms(t *testing.T) {
	s := newStage(t)
	s.table("users")
	s.open("table/users")
	s.shows("default: 1 MB")
	enter := func(label, keys string) { s.do(chromedp.SendKeys(`//*[@aria-label="`+label+`"]`, keys)) }
	save := func(stored string) {
		s.press("Save …")
		s.press("Confirm")
		s.until(`!document.body.innerText.includes("Save …")`)
		require.Contains(t, s.run("", "envs get users"), stored)
	}
	enter("default_ttl", "36")
	enter("Unit of default_ttl", "hours")
	save(`"129600"`)
	enter("replica.write_throttling: rate to delay", "1000")
	enter("replica.write_throttling: rate to reject", "2000")
	save(`"1000*delay*100,2000*reject*0"`)
	s.open("table/users")
	s.shows("default: 1 MB")
	require.Equal(t, "36 hours", evaluate[string](s, `[...document.querySelectorAll('[aria-label$=default_ttl]')].map(e => e.value).join(' ')`))
}

func (s *stage) openRecord(table string) {
	s.Helper()
	s.open("data/" + table)
	s.do(chromedp.Click(`(//ul[@aria-label="Records"] | //table[caption="Records"])//button[@aria-pressed]`))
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
	require.Contains(t, s.run("", "cluster settings hide_contents off"), "cannot be changed in the console")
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
