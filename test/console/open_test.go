package console_test

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
)

// networkChanged is the error with which Chromium aborts its requests, also those over loopback, when the machine gains
// or loses an address. That happens whenever a test of another package sets up or removes a network of its own.
const networkChanged = "net::ERR_NETWORK_CHANGED"

// watchAborts counts the requests that fail with networkChanged.
func (s *stage) watchAborts(_ context.Context, tab *chromedp.Target) (chromedp.Void, error) {
	failures := cdp.Events(s.browser, tab, network.LoadingFailed)
	go func() {
		for failure, err := range failures {
			if err != nil {
				return
			}
			if failure.ErrorText == networkChanged {
				s.aborts.Add(1)
			}
		}
	}()
	return chromedp.Void{}, nil
}

// open goes to a page of the console. It loads the page again if Chromium has aborted one of its files.
func (s *stage) open(page string) {
	s.do(func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		for {
			before := s.aborts.Load()
			_, err := chromedp.Navigate(s.pages+"?"+fmt.Sprint(time.Now().UnixNano())+"#/"+page)(ctx, tab)
			aborted := s.aborts.Load() != before || err != nil && strings.Contains(err.Error(), networkChanged)
			if !aborted {
				return chromedp.Void{}, err
			}
			s.Log("loading the page again after", networkChanged)
		}
	})
}
