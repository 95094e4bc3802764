package rig

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// Processors returns the numbers of the processors on which this process may run.
func Processors() (numbers []int, err error) {
	var set unix.CPUSet
	err = unix.SchedGetaffinity(0, &set)
	for n := 0; len(numbers) < set.Count(); n++ {
		if set.IsSet(n) {
			numbers = append(numbers, n)
		}
	}
	return numbers, err
}

// RunOn moves this process to some processors. The programs that it then starts stay there, and size their
// thread pools as on a machine with only those.
func RunOn(processors []int) error {
	var set unix.CPUSet
	for _, n := range processors {
		set.Set(n)
	}
	runtime.GOMAXPROCS(len(processors))
	moved := map[int]bool{}
	for before := -1; before < len(moved); { // a thread may start another before it is moved
		before = len(moved)
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		for _, thread := range threads {
			id, _ := strconv.Atoi(thread.Name()) // all names are numbers
			err := unix.SchedSetaffinity(id, &set)
			if err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("move to the processors %v: %w", processors, err)
			}
			moved[id] = true
		}
	}
	return nil
}
