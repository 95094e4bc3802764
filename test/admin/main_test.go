// Package admin_test has the tests of client/admin that need the servers' code. Beside that package, they would add the
// servers' modules to the go.sum of every program that imports it.
package admin_test

import (
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func errOf[T any](_ T, err error) error { return err }
