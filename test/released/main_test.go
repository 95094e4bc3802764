package released

import (
	"flag"
	"log"
	"runtime"
	"strconv"
	"testing"
)

// TestMain raises the default of -parallel. A test of a fixture or a script waits for elections and restores for more
// than half of its time, so one test per processor leaves the machine half idle. Many more would starve each other.
func TestMain(m *testing.M) {
	err := flag.Set("test.parallel", strconv.Itoa(runtime.GOMAXPROCS(0)+1))
	if err != nil {
		log.Fatal(err)
	}
	m.Run()
}
