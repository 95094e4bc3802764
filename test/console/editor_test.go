package console_test

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

const ttlField = `aside input[placeholder="none"]`

var expiresMember = regexp.MustCompile(`"expires":"[^"]+"`)

// record returns a record of the table users.
func (s *stage) record(hashKey, sortKey string) client.Versioned {
	s.Helper()
	r, err := s.client.Table("users").GetRecord(s.Context(), []byte(hashKey), []byte(sortKey))
	require.NoError(s, err)
	return r
}

// edit opens a record of the table users.
func (s *stage) edit(hashKey, sortKey string) {
	s.Helper()
	s.open("data/users?key=" + hashKey + "&key=" + sortKey)
	s.shows("Undo")
}

// confirm confirms the dialog, and waits until the editor has closed.
func (s *stage) confirm() {
	s.Helper()
	s.press("Confirm")
	s.saved()
}

func (s *stage) saved() {
	s.Helper()
	s.until(`!document.querySelector('aside')`)
}

func (s *stage) clickRow(text string) {
	s.Helper()
	s.do(withCurrentNode(chromedp.Click(fmt.Sprintf(`//ul//button[@aria-pressed][contains(., %q)]`, text))))
}

func TestEditorKeepsAnUntouchedExpiry(t *testing.T) {
	s := newStage(t)
	s.table("users")
	s.run("users", "set ada permanent old")
	s.run("users", "set ada session old 3600")
	s.run("users", "envs set default_ttl 600")
	s.cluster.Eventually("the default TTL applies", func() error {
		s.run("users", "set probe x x")
		if s.record("probe", "x").Expires.IsZero() {
			return client.ErrNotFound
		}
		return nil
	})
	s.run("", "table create things --model bins")
	s.run("things", "bins operate users ada write n=0 --ttl 3600")
	binsExpiry := func() string {
		return expiresMember.FindString(s.run("things", "bins get users ada"))
	}
	expires, binsExpires := s.record("ada", "session").Expires, binsExpiry()
	require.NotEmpty(t, binsExpires)

	for i, skew := range []time.Duration{2 * time.Hour, -26 * time.Hour} {
		s.skewClock(skew)
		value := fmt.Sprint("new", i)
		for sortKey, want := range map[string]time.Time{"permanent": {}, "session": expires} {
			s.edit("ada", sortKey)
			s.shows("minutes left")
			s.save(value)
			s.saved()
			r := s.record("ada", sortKey)
			require.Equal(t, value, string(r.Value))
			require.True(t, want.Equal(r.Expires), "%s expires at %v", sortKey, r.Expires)
		}
		s.openRecord("things")
		s.save(fmt.Sprintf(`{"n":%d}`, i+100))
		s.saved()
		require.Contains(t, s.run("things", "bins get users ada"), fmt.Sprint(i+100))
		require.Equal(t, binsExpires, binsExpiry())
	}

	for text, ttl := range map[string]time.Duration{"600": 10 * time.Minute, "1h": time.Hour} {
		s.edit("ada", "session")
		evaluate[bool](s, `document.querySelector('`+ttlField+`').focus(), document.activeElement.select(), true`)
		s.awaitPolls()
		s.do(chromedp.SendKeys(ttlField, text))
		began := time.Now()
		s.press("Save")
		s.confirm()
		r := s.record("ada", "session")
		require.WithinRange(t, r.Expires.Add(-ttl), began.Add(-2*time.Second), time.Now().Add(2*time.Second))
		require.Equal(t, "new1", string(r.Value))
	}
}

func TestEditorStoresTheTypedText(t *testing.T) {
	s := newStage(t)
	s.table("users")
	for _, start := range []string{
		`{"name":"x","2025":5,"2024":3,"name":"\u00e9\/", "n":1.0`, "{\n\t\"a\": 1e3", "{\r\n  \"a\": 1,\r\n  \"b\": 2",
	} {
		require.NoError(t, s.client.Table("users").Set(t.Context(), []byte("ada"), []byte("doc"), []byte(start+"}")))
		s.edit("ada", "doc")
		evaluate[bool](s, `(field => field.setSelectionRange(field.value.length - 1, field.value.length - 1))(
			document.querySelector('textarea')), true`)
		s.do(chromedp.SendKeys("textarea", `,"added":true`))
		s.press("Save")
		s.shows("It stays permanent.")
		require.Equal(t, []string{`,"added":true`},
			evaluate[[]string](s, `[...document.querySelectorAll('dialog ins, dialog del')].map(e => e.textContent)`))
		s.accessible()
		s.keep("difference")
		s.confirm()
		require.Equal(t, start+`,"added":true}`, string(s.record("ada", "doc").Value))
	}

	s.open("shell")
	s.paste("use users\nset ada doc -")
	s.shows("the console has no standard input")
	require.NotEmpty(t, s.record("ada", "doc").Value)
}

func TestUnsavedEditsSurvive(t *testing.T) {
	s := newStage(t)
	s.table("users")
	s.run("users", "multi_set ada first one second two")
	s.edit("ada", "first")
	s.replace("textarea", "draft")
	for _, leave := range []func(){
		func() { s.clickRow("second") },
		func() { s.press("Search") },
		func() { s.do(chromedp.Click(`//nav/a[.="Events"]`)) },
	} {
		leave()
		s.shows("discard your unsaved edit")
		s.press("Cancel")
		s.until(`!document.querySelector('dialog') && location.hash.endsWith('key=first')`)
		require.Equal(t, "draft", evaluate[string](s, `document.querySelector('textarea').value`))
	}
	s.clickRow("second")
	s.press("Confirm")
	s.until(`document.querySelector('textarea')?.value === 'two'`)

	const setting = `input[aria-label="default_ttl"]`
	s.open("table/users")
	s.replace(setting, "12")
	s.run("users", "envs set default_ttl 99 changes.keep 77")
	s.until(`document.querySelector('input[aria-label="changes.keep"]').value === '77'`)
	s.cluster.Stop(s.cluster.MetaNames()[0])
	s.shows("Not up to date")
	s.awaitPolls()
	require.Equal(t, "12", evaluate[string](s, `document.querySelector('`+setting+`').value`))
}

func TestEditorExplainsAFailedSave(t *testing.T) {
	s := newStage(t)
	s.table("users")
	s.run("users", "set ada name one")
	s.open("data/users")
	s.clickRow("name")
	s.shows("Undo")
	s.run("users", "set ada name theirs")
	s.save("mine")
	s.shows("Somebody else has changed the record")
	s.press("Cancel")
	s.clickRow("name")
	s.press("Confirm")
	s.until(`document.querySelector('textarea')?.value === 'theirs'`)

	s.faults.losing.Store(true)
	s.save("mine")
	s.shows("it is unknown whether the command has run")
	s.faults.losing.Store(false)
	s.confirm()
	require.Equal(t, "mine", string(s.record("ada", "name").Value))

	s.edit("ada", "name")
	s.run("users", "del ada name")
	s.save("late")
	s.shows("has expired or has been deleted")
}

func TestEditorHandlesUnusualKeys(t *testing.T) {
	s := newStage(t)
	s.table("users")
	s.run("users", `set "" name old 3600`)
	s.edit("", "name")
	s.save("new")
	s.saved()
	value, err := s.client.Table("users").Get(t.Context(), nil, []byte("name"))
	require.NoError(t, err)
	require.Equal(t, "new", string(value))
	ttl, err := s.client.Table("users").TTL(t.Context(), nil, []byte("name"))
	require.NoError(t, err)
	require.InDelta(t, 3600, ttl.Seconds(), 2*patience.Seconds())
	s.edit("", "name")
	s.press("Delete")
	s.confirm()
	s.shows("No records found.")

	s.run("users", `multi_set hex:ff0001 "a b" 1 "a  b" 2 "a b " 3`)
	s.run("users", `set '\xff\x00\x01' a 4`)
	s.open("data/users")
	s.shows("4 records")
	require.ElementsMatch(t, []string{`\xff\x00\x01`, `a b`, `"a  b"`, `"a b "`, `"\\xff\\x00\\x01"`, "a"},
		evaluate[[]string](s, `[...document.querySelectorAll('.records b')].map(e => e.innerText)`))

	s.run("", "table create things --model bins")
	s.open("data/things")
	s.press("New record")
	s.fill("Set", "users")
	s.fill("Key", "lovelace")
	evaluate[bool](s, `document.querySelector('textarea').select(), true`)
	s.do(chromedp.SendKeys("textarea", `{"n":1}`))
	s.press("Save")
	s.shows("The record will be permanent")
	s.confirm()
	s.shows(`"lovelace"`)
	s.openRecord("things")
	s.save(`{"n":2}`)
	s.saved()
	require.Contains(t, s.run("things", "bins scan"), "lovelace")
}

func TestListShowsWhatWasAskedFor(t *testing.T) {
	s := newStage(t)
	s.table("users")
	for i := range 120 {
		require.NoError(t, s.client.Table("users").Set(t.Context(), []byte("ada"), fmt.Appendf(nil, "k%03d", i), []byte("v")))
	}
	s.open("data/users")
	s.press("More")
	s.clickRow("k070")
	s.shows("Undo")
	s.save("edited")
	s.until(`document.querySelector('.records').innerText.includes('edited')`)
	s.shows("100 records so far")

	s.do(chromedp.SendKeys(`//label[starts-with(normalize-space(),"Where")]/input`, "((\r"))
	s.until(`!!document.querySelector('.problem:not(.notice)')`)
	require.NotContains(t, s.text(), "k070")

	s.open("data/users?hash_key_is=ada&hash_key_contains=bob")
	s.shows("No records found.")
	s.open("data/users?hash_key_is=ada&hash_key_contains=da&sort_key_begins=k07")
	s.shows("10 records")
	search := evaluate[string](s, `document.querySelector('.search-code pre').textContent`)
	s.open("shell")
	s.paste(search)
	s.shows("edited")

	s.open("table/100%")
	s.shows("Table not found.")
}

func TestNamesMayStartWithADash(t *testing.T) {
	s := newStage(t)
	s.open("create")
	s.do(chromedp.SendKeys(`form.fields input[required]`, "-t"))
	s.press("Create …")
	s.press("Confirm")
	s.shows("default: 1 MB")
	s.shows("The table has no indexes.")
	s.shows("-t.0")
	s.shows("created with")
	s.press("Drop …")
	s.do(chromedp.SendKeys("dialog input", "-t"))
	s.press("Confirm")
	s.shows("There are no tables yet.")
}
