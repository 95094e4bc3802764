package shell_test

import (
	"net"
	"sync"
	"testing"

	"github.com/gomodule/redigo/redis"
	"github.com/stretchr/testify/require"
)

// startEmptyRedis serves a Redis without keys, and returns its address.
func startEmptyRedis(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var serving sync.WaitGroup
	t.Cleanup(func() {
		require.NoError(t, listener.Close())
		serving.Wait()
	})
	serving.Go(func() {
		for nc, err := listener.Accept(); err == nil; nc, err = listener.Accept() {
			serving.Go(func() { serveEmptyRedis(nc) })
		}
	})
	return listener.Addr().String()
}

func serveEmptyRedis(nc net.Conn) {
	defer nc.Close()
	commands := redis.NewConn(nc, 0, 0) // a command has the form of a reply
	for command, err := redis.Strings(commands.Receive()); err == nil; command, err = redis.Strings(commands.Receive()) {
		reply := "-ERR unknown command\r\n"
		if command[0] == "SCAN" {
			reply = "*2\r\n$1\r\n0\r\n*0\r\n"
		}
		if _, err := nc.Write([]byte(reply)); err != nil {
			return
		}
	}
}
