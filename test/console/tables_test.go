package console_test

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// watchForDenial notes if the page says, however briefly, that a table does not exist.
const watchForDenial = `window.denied = false;
	new MutationObserver(() => { denied ||= document.body.textContent.includes('Table not found'); })
		.observe(document.body, {subtree: true, childList: true, characterData: true});
	true`

func TestCreateATableFromThePageOfTables(t *testing.T) {
	s := newStage(t)
	create := func() {
		s.open("tables")
		s.shows("New table")
		s.keep("tables")
		evaluate[bool](s, watchForDenial)
		s.do(chromedp.Click(`//a[.="New table"]`), chromedp.SendKeys(`form.fields input[required]`, "orders"))
		s.press("Create …")
	}
	create()
	s.press("Confirm")
	s.shows("records · 3 replicas")
	require.False(t, evaluate[bool](s, "denied"))
	require.NoError(t, s.client.Table("orders").Set(t.Context(), []byte("k"), nil, []byte("v")))

	create()
	s.shows("This cannot be done")
	s.shows("exists")
	s.open("table/missing")
	s.shows("Table not found.")
}

func TestIndentedJSONIsListedOnOneLine(t *testing.T) {
	s := newStage(t)
	s.table("notes")
	for key, value := range map[string]string{
		"a": "{\n  \"text\": \"two  blanks\\n\",\n  \"n\": 1.0\n}\n", "b": `{"n":2}`, "c": `{"n":3}`,
		"list": "[\r\n\t1,\r\n\t2\r\n]", "text": "{no\nJSON}",
	} {
		require.NoError(t, s.client.Table("notes").Set(t.Context(), []byte("ada"), []byte(key), []byte(value)))
	}
	s.open("data/notes")
	s.shows("[ 1, 2 ]")
	s.press("List")
	s.shows(`{"n":2}`)
	listed := evaluate[[]string](s, `[...document.querySelectorAll('.records li button small')].map(e => e.textContent)`)
	require.Subset(t, listed, []string{`{ "text": "two  blanks\n", "n": 1.0 }`, "[ 1, 2 ]", `{no\u000aJSON}`})
	s.keep("indented")
}
