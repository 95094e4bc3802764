package console_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/arionkv/arion/internal/wait"
)

// faults stands between the browser and the console.
type faults struct {
	console http.Handler
	// hung holds every request until it is false again, as a paused server does.
	hung atomic.Bool
	// losing runs every conditional write, and responds like a proxy that has lost the reply.
	losing atomic.Bool
}

func (f *faults) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // the console rejects a truncated request
	r.Body = io.NopCloser(bytes.NewReader(body))
	for f.hung.Load() {
		if !wait.Sleep(r.Context(), 10*time.Millisecond) {
			return
		}
	}
	if f.losing.Load() && bytes.Contains(body, []byte("--if_")) {
		f.console.ServeHTTP(httptest.NewRecorder(), r)
		http.Error(w, "upstream timed out", http.StatusGatewayTimeout)
		return
	}
	f.console.ServeHTTP(w, r)
}

// skewClock makes the clock of every page that is opened later wrong by the given duration.
func (s *stage) skewClock(by time.Duration) {
	script := fmt.Sprintf(`{
		const Real = Date, now = () => Real.now() + %d;
		Date = class extends Real {
			constructor(...given) { super(...given.length ? given : [now()]); }
			static now() { return now(); }
		};
	}`, by.Milliseconds())
	s.do(func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, tab, page.AddScriptToEvaluateOnNewDocument,
			page.AddScriptToEvaluateOnNewDocumentParams{Source: script})
		return chromedp.Void{}, err
	})
}

// awaitPolls waits until the page has rendered the results of further polls.
func (s *stage) awaitPolls() {
	s.Helper()
	evaluate[bool](s, `performance.clearResourceTimings(); true`)
	for count := 1; count <= 2; count++ {
		evaluate[bool](s, `document.dispatchEvent(new Event('visibilitychange'))`) // starts every poll immediately
		s.until(fmt.Sprintf(
			`performance.getEntriesByType('resource').filter(e => e.name.endsWith('/cluster')).length >= %d`, count))
	}
}

func (s *stage) text() string { return evaluate[string](s, "document.body.innerText") }

// replace types over the contents of the field that a CSS selector finds.
func (s *stage) replace(field, text string) {
	s.Helper()
	s.until(fmt.Sprintf(`(field => field && !field.select())(document.querySelector(%q))`, field))
	s.do(chromedp.SendKeys(field, text))
}
