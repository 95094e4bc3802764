package socket

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// These variables make the test binary the other end of BenchmarkLoneCaller.
const (
	echoAddress = "ARION_TEST_ECHO_ADDRESS"
	echoSpins   = "ARION_TEST_ECHO_SPINS"
)

// BenchmarkLoneCaller measures a round trip between two processes, of which both or neither poll their socket
// before they wait. Polling is worth its code for as long as it is clearly the faster.
func BenchmarkLoneCaller(b *testing.B) {
	if !manyProcessors {
		b.Skip("nobody polls with so few processors")
	}
	for _, spin := range []bool{true, false} {
		b.Run(fmt.Sprint("spin=", spin), func(b *testing.B) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(b, err)
			defer func() { require.NoError(b, l.Close()) }()
			echo := exec.CommandContext(b.Context(), os.Args[0], "-test.run=^$")
			echo.Env = append(os.Environ(), echoAddress+"="+l.Addr().String(), echoSpins+"="+strconv.FormatBool(spin))
			require.NoError(b, echo.Start())
			nc, err := l.Accept()
			require.NoError(b, err)
			s, message := new(Spinners).New(nc), make([]byte, 1)
			for b.Loop() {
				if _, err = nc.Write(message); err == nil {
					_, err = s.Read(message, spin)
				}
				if err != nil {
					b.Fatal(err)
				}
			}
			require.NoError(b, nc.Close())
			require.NoError(b, echo.Wait())
		})
	}
}

func TestMain(m *testing.M) {
	address := os.Getenv(echoAddress)
	if address == "" {
		m.Run()
		return
	}
	nc, err := net.Dial("tcp", address)
	if err != nil {
		panic(err)
	}
	s, message, spin := new(Spinners).New(nc), make([]byte, 1), os.Getenv(echoSpins) == "true"
	for err == nil {
		if _, err = s.Read(message, spin); err == nil {
			_, err = nc.Write(message)
		}
	}
}
