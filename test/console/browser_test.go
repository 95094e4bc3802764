package console_test

import (
	"context"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// stopChromium is replaced when Chromium starts.
var stopChromium = func() {}

// chromium starts the one browser that all tests share, because a start takes seconds.
var chromium = sync.OnceValues(func() (context.Context, error) {
	flags := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath("chromium"), chromedp.NoSandbox,
		chromedp.Flag("ignore-certificate-errors", true), chromedp.WSURLReadTimeout(patience),
		// An emulated GPU and the browser's own controls would take almost half of the tests' processor time.
		chromedp.DisableGPU, chromedp.Flag("disable-features", "Translate,InitialWebUI,WebUIReloadButton,"+
			"WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,SpareRendererForSitePerProcess"))
	allocated, release := chromedp.NewExecAllocator(context.Background(), flags...)
	browser, stop := chromedp.NewContext(allocated)
	stopChromium = func() {
		stop()
		release()
	}
	return browser, chromedp.Do(browser)
})

func TestMain(m *testing.M) {
	m.Run()
	stopChromium()
}

// newWindow opens a window that shares no cookies, history or cache with other windows.
func newWindow(t *testing.T) context.Context {
	browser, err := chromium()
	require.NoError(t, err, "the browser starts")
	window, closeWindow := chromedp.NewContext(browser, chromedp.WithNewBrowserContext())
	t.Cleanup(closeWindow)
	require.NoError(t, chromedp.Do(window), "the window opens")
	return window
}
