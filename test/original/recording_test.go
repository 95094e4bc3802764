package original

import (
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
)

const sample = "testdata/answers.jsonl.gz"

var (
	server      = flag.String("original.server", "", "the address of the server whose answers TestRecord records")
	namespace   = flag.String("original.namespace", "test", "the namespace on that server")
	seed        = flag.Uint64("original.seed", 1, "selects the commands that TestRecord generates")
	count       = flag.Int("original.count", 100_000, "the number of commands that TestRecord generates")
	connections = flag.Int("original.connections", 1, "the number of commands that TestRecord sends at a time")
	output      = flag.String("original.output", "", "the file that TestRecord or TestSample writes")
	recording   = flag.String("original.answers", sample, "the recorded answers of Aerospike")
	actual      = flag.String("original.actual", "", "recorded answers of Arion; by default, they are computed")
)

// exchange is one line of a recording.
type exchange struct {
	Command
	Answer
}

func load(t *testing.T, path string) (all []exchange) {
	file, err := os.Open(path)
	require.NoError(t, err)
	defer file.Close()
	in, err := gzip.NewReader(file)
	require.NoError(t, err)
	for lines := json.NewDecoder(in); lines.More(); {
		var e exchange
		require.NoError(t, lines.Decode(&e))
		all = append(all, e)
	}
	return all
}

func save(t *testing.T, all []exchange) {
	file, err := os.Create(*output)
	require.NoError(t, err)
	out, err := gzip.NewWriterLevel(file, gzip.BestCompression)
	require.NoError(t, err)
	lines := json.NewEncoder(out)
	for i := range all {
		require.NoError(t, lines.Encode(&all[i]))
	}
	require.NoError(t, out.Close())
	require.NoError(t, file.Close())
}

// TestRecord sends generated commands to a server, and saves them with its answers. A few commands crash
// Aerospike, so run it in a loop. Those commands are logged and left out.
func TestRecord(t *testing.T) {
	if *server == "" {
		t.Skip("records answers; needs -original.server")
	}
	all := make([]exchange, *count)
	var running sync.WaitGroup
	for first := range *connections {
		running.Go(func() {
			conn := connect(t, first)
			for n := first; n < len(all) && conn != nil; n += *connections {
				command := Generate(*seed, uint64(n))
				answer, err := conn.Run(&command)
				if err != nil {
					t.Logf("command %d: %v: %v", n, &exchange{Command: command}, err)
					conn.Close()
					conn = connect(t, first)
					continue
				}
				all[n] = exchange{command, answer}
			}
		})
	}
	running.Wait()
	save(t, slices.DeleteFunc(all, func(e exchange) bool { return e.Kind == "" }))
}

// connect waits until the server answers a command. It returns nil if that does not happen.
func connect(t *testing.T, id int) *Conn {
	probe := Command{Record: []bins.Op{write(Bin, 1)}, Op: bins.Op{Code: bins.OpRead, Name: Bin}}
	var conn *Conn
	answers := func() bool {
		c, err := Dial(*server, *namespace, fmt.Sprint(id))
		if err != nil {
			return false
		}
		t.Cleanup(func() { c.Close() })
		conn = c
		_, err = c.Run(&probe)
		return err == nil
	}
	if !assert.Eventually(t, answers, 2*time.Minute, 100*time.Millisecond, "the server does not answer") {
		return nil
	}
	return conn
}
