//go:build unix

package lineedit

import (
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

func (standardTerminal) onResize(redraw func()) (stop func()) {
	resized := make(chan os.Signal, 1)
	signal.Notify(resized, syscall.SIGWINCH)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for range resized {
			redraw()
		}
	})
	return func() {
		signal.Stop(resized)
		close(resized)
		watcher.Wait()
	}
}

func (standardTerminal) suspend() {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	_ = syscall.Kill(0, syscall.SIGTSTP) // signal the whole job, as the terminal would; this cannot fail
	select {
	case <-continued:
	case <-time.After(time.Second): // without a job-control shell, the kernel discards the signal
	}
}
