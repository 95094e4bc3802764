package console_test

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// listed returns the sort keys on the Data page, in their order.
func (s *stage) listed() string {
	return evaluate[string](s, `[...document.querySelectorAll('.records button[aria-pressed] b')].map(e => e.innerText).join(' ')`)
}

// filter writes into a field of the search.
func (s *stage) filter(label, text string) {
	s.Helper()
	s.do(chromedp.SendKeys(fmt.Sprintf(`//form//label[normalize-space()=%q]/input`, label), text))
}

func TestRangeNewestFirst(t *testing.T) {
	s := newStage(t)
	s.table("log")
	s.run("log", "multi_set ada 2021 a 2022 b 2023 c 2024 d")
	s.open("data/log")
	s.shows("4 records")
	s.filter("Sort key from", "2022")
	s.filter("Sort key below", "2024")
	s.do(chromedp.SendKeys(`//label[contains(., "Order")]/select`, "h"))
	s.press("Search")
	s.shows("Records are sorted only within a hash key")
	s.filter("Hash key is", "ada")
	s.press("Search")
	s.shows("2 records")
	require.Equal(t, "2023 2022", s.listed())
	require.Contains(t, s.reopen(), "order=reverse")
	s.shows("2 records")
	require.Equal(t, "2023 2022", s.listed())
	s.accessible()
	s.keep("range")
}

func TestTimeRangeAndWarningsOfASearch(t *testing.T) {
	s := newStage(t)
	s.table("log")
	s.run("log", "multi_set ada 2027-01-09T22:00:00.000Z a 2027-01-09T23:00:00.000Z b")
	s.open("data/log")
	s.shows("2 records")
	s.filter("Hash key is", "ada")
	s.filter("Sort key from", "2027-01-09T22:00:00Z")
	s.filter("Sort key below", "2027-01-09T23:00:00Z")
	s.press("Search")
	s.shows("1 record")
	require.Equal(t, "2027-01-09T22:00:00.000Z", s.listed())
	s.filter("Where", "sort_key = 1")
	s.press("Search")
	s.shows("did you mean $sort_key?")
	s.accessible()
}
