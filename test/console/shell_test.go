package console_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

const commandLine = `textarea[aria-label="Command"]`

// paste inserts text into the Shell page in one piece, as the clipboard does, and presses Enter.
func (s *stage) paste(text string) {
	s.Helper()
	s.until(fmt.Sprintf(`document.activeElement.matches(%q)`, commandLine+":not([readonly])"))
	s.do(func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, tab, input.InsertText, input.InsertTextParams{Text: text})
		return chromedp.Void{}, err
	}, chromedp.SendKeys(commandLine, "\r"))
}

func TestPastedLinesStaySeparate(t *testing.T) {
	s := newStage(t)
	s.table("t")
	stored := func(sortKey string) string {
		value, err := s.client.Table("t").Get(t.Context(), []byte("h"), []byte(sortKey))
		require.NoError(t, err)
		return string(value)
	}
	s.open("shell")
	s.paste("use t\r\n" + `multi_set h 1 {"id":1,"region":"eu"} 2 {"id":2,"region":"eu"}` + "\r\nset h 3 'a\r\nb'\r\n")
	s.paste("update t set n = 9\nwhere region = 'eu' -- Europe only\n  and id = 1;")
	s.shows("1 record updated")
	require.Contains(t, stored("1"), `"n":9`)
	require.Equal(t, "a\nb", stored("3"))

	s.paste("multi_del h 1\nget h 2")
	s.shows(`"{\"id\":2,`)
	require.JSONEq(t, `{"id":2,"region":"eu"}`, stored("2"))

	const ambiguous = "multi_set h 2 [1, 2, 3]\nset h 3 later\nsortkey_count nobody\nnonsense"
	s.paste(ambiguous)
	s.shows("are separate arguments")
	s.keep("ambiguous")
	s.press("Cancel")
	s.shows("Cancelled. Nothing was changed.")
	require.JSONEq(t, `{"id":2,"region":"eu"}`, stored("2"))
	require.Equal(t, "a\nb", stored("3"))

	s.paste("set h 4 first\n" + ambiguous)
	s.press("Cancel")
	s.shows("The remaining commands did not run.")
	require.Equal(t, "first a\nb", stored("4")+" "+stored("3"))

	s.paste(ambiguous)
	s.press("Confirm")
	s.shows("there is no command")
	require.Equal(t, "[1, later", stored("2")+" "+stored("3"))
	s.accessible()
	s.keep("pasted")
}

// Each poll of the cluster's state renders the page again.
func TestDialogStaysOpenDuringPolls(t *testing.T) {
	s := newStage(t)
	s.table("users")
	s.open("table/users")
	s.press("Drop …")
	s.do(chromedp.SendKeys("dialog input", "use"))
	evaluate[bool](s, `performance.clearResourceTimings(); true`)
	// A change of visibility starts a poll immediately.
	s.until(`document.dispatchEvent(new Event('visibilitychange')) &&
		performance.getEntriesByType('resource').filter(e => e.name.endsWith('/cluster')).length >= 4`)
	require.True(t, evaluate[bool](s, `document.activeElement.matches('dialog:modal input')`))
	s.do(chromedp.SendKeys("dialog input", "rs"))
	s.press("Confirm")
	s.shows("There are no tables yet.")
}
