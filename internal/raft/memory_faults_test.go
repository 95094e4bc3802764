package raft

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/memdisk"
)

// saveAndInstall saves a state, and then replaces it with a received snapshot. It repeats the calls that raft would
// repeat, and returns the last state that was reported as durable.
func saveAndInstall(t *testing.T, m *memoryMachine) (durable string, err error) {
	applyText(t, m, 3, "old")
	err = m.Sync()
	if errors.Is(err, errTryLater) {
		err = m.Sync()
	}
	if err != nil {
		return "", err
	}
	if m.Receive(9, strings.NewReader("new")) != nil {
		m.Discard()
		require.NoError(t, m.Receive(9, strings.NewReader("new")))
	}
	return "new", m.Install(9)
}

func TestEachFileOperationOfMemoryFails(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO} {
		for n, seen := 1, 1; seen >= n; n++ {
			synctest.Test(t, func(t *testing.T) {
				d, dir := simulatedDir(t, uint64(n))
				m, _ := startMemory(t, dir)
				seen = 0
				d.Inject(func(string, string) *memdisk.Fault {
					seen++
					if seen == n {
						return &memdisk.Fault{Err: errno}
					}
					return nil
				})
				durable, err := saveAndInstall(t, m)
				if errno != syscall.EIO {
					require.NoError(t, err, "operation %d", n)
				}
				d.Inject(nil)
				d.PowerOff()
				d.Resume()

				m, state := startMemory(t, dir)
				if err != nil {
					require.NoError(t, m.Install(9), "a start completes the installation")
				}
				require.Contains(t, state.text, durable, "operation %d, %v", n, errno)
			})
		}
	}
}
