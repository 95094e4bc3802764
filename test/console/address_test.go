package console_test

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// reopen loads the page's present address anew, as somebody does who is sent the link.
func (s *stage) reopen() string {
	address := strings.TrimPrefix(evaluate[string](s, "location.hash"), "#/")
	s.open(address)
	return address
}

func TestSearchesAndRecordsHaveAddresses(t *testing.T) {
	s := newStage(t)
	for _, m := range []struct{ model, write, address string }{
		{"records", `set "a/b?&" hex:00ff Lovelace`, "data/records?key=a%2Fb%3F%26&key=hex%3A00ff"},
		{"ordered", "set /ada Lovelace", "data/ordered?key=%2Fada"},
		{"bins", "bins operate users ada write name=Lovelace", "data/bins?key=users&key=digest"},
	} {
		s.run("", "table create "+m.model+" --model "+m.model)
		s.run(m.model, m.write)
		s.openRecord(m.model)
		require.Contains(t, s.reopen(), m.address)
		s.shows(" bytes")
		require.Contains(t, evaluate[string](s, `document.querySelector('textarea').value`), "Lovelace")
		require.Equal(t, 1, evaluate[int](s, `document.querySelectorAll('.records [aria-pressed=true]').length`))
	}

	s.run("records", "set alan name Turing")
	s.open("data/records")
	s.do(chromedp.Click(`//button[@aria-label="Only this: alan"]`))
	s.until(`!document.body.innerText.includes("Lovelace")`)
	evaluate[bool](s, "history.back(), true")
	s.shows("Lovelace")
	evaluate[bool](s, "history.forward(), true")
	s.until(`location.hash.includes("?")`)
	require.Equal(t, "data/records?hash_key_is=alan", s.reopen())
	s.shows("Turing")
	require.NotContains(t, evaluate[string](s, "document.body.innerText"), "Lovelace")

	s.open("data/ordered?key=hex:ff")
	s.shows("Select a record")
	s.open("data/records?key=nobody&key=")
	s.shows("has been deleted")

	s.open("events")
	s.do(chromedp.SendKeys(`input[aria-label="Search events"]`, "bins"))
	s.press("Tables")
	s.until(`location.hash === "#/events/bins?kind=table"`)
	s.reopen()
	s.shows("bins created")
	require.NotContains(t, evaluate[string](s, "document.body.innerText"), "ordered created")
}
