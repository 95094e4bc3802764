// Command reserve lets a script take its ports from the same allocator as the Go tests.
//
//	go run ./test/ports/reserve N COMMAND [ARGUMENT]...
//
// It holds N consecutive rpc ports while the command runs, and passes the first in ARION_FIRST_PORT.
package main

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"

	"github.com/arionkv/arion/test/ports"
)

const usage = "usage: reserve N COMMAND [ARGUMENT]..."

func main() {
	log.SetFlags(0)
	if len(os.Args) < 3 {
		log.Fatal(usage)
	}
	n, err := strconv.Atoi(os.Args[1])
	if err != nil || n < 1 {
		log.Fatal(usage)
	}
	err = run(n, exec.Command(os.Args[2], os.Args[3:]...))
	if err != nil {
		log.Fatalf("error: %s: %v", os.Args[2], err)
	}
}

func run(n int, cmd *exec.Cmd) error {
	first, release, err := ports.Hold(n)
	if err != nil {
		return err
	}
	defer release()
	cmd.Env = append(os.Environ(), fmt.Sprint("ARION_FIRST_PORT=", first))
	cmd.Stdin = os.Stdin
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr

	// Keep the ports until an interrupted command has stopped its servers.
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	err = cmd.Start()
	if err != nil {
		return err
	}
	go func() {
		for received := range signals {
			_ = cmd.Process.Signal(received) // fails only if the command has ended
		}
	}()
	return cmd.Wait()
}
