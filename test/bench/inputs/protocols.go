package inputs

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/bench/load"
)

const binsTable = "bins"

// exchange returns a request that sends message on a new connection to the replica server, and reads the reply.
func (t *trial) exchange(ctx context.Context, message []byte, read func(*bufio.Reader) error) request {
	return func() error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", t.servers.Addrs[0])
		if err != nil {
			return err
		}
		defer conn.Close()
		if _, err := conn.Write(message); err != nil {
			return err
		}
		return read(bufio.NewReader(conn))
	}
}

// pipeline returns a request that sends Redis commands together, and fails if one of them does.
func (t *trial) pipeline(ctx context.Context, commands ...[]string) request {
	var message []byte
	for _, words := range commands {
		message = load.AppendCommand(message, words...)
	}
	return t.exchange(ctx, message, func(in *bufio.Reader) (err error) {
		for i := 0; i < len(commands) && err == nil; i++ {
			err = load.ReadReply(in)
		}
		return err
	})
}

// expiries returns the commands that build a new hash of n fields, and set its expiry after each field.
func expiries(n int) [][]string {
	commands := [][]string{{"DEL", "hash"}}
	for i := range n {
		commands = append(commands, []string{"HSET", "hash", strconv.Itoa(i), "1"}, []string{"EXPIRE", "hash", "3600"})
	}
	return commands
}

func (t *trial) pipelinedExpiries(ctx context.Context, n int) (request, error) {
	return t.pipeline(ctx, expiries(n)...), nil
}

func (t *trial) queuedExpiries(ctx context.Context, n int) (request, error) {
	return t.pipeline(ctx, append(append([][]string{{"MULTI"}}, expiries(n)...), []string{"EXEC"})...), nil
}

func (t *trial) splitWords(ctx context.Context, n int) (request, error) {
	const script = `
local text, words, at = ARGV[1], 0, string.find(ARGV[1], " ", 1, true)
while at do words, at = words + 1, string.find(text, " ", at + 1, true) end
assert(words == tonumber(ARGV[2]))
return words`
	return t.pipeline(ctx, []string{"EVAL", script, "0", strings.Repeat("word ", n), strconv.Itoa(n)}), nil
}

// mapIncrements also sends the command once, so that the entries exist.
func (t *trial) mapIncrements(ctx context.Context, n int) (request, error) {
	m := aerospike.Message{Info2: aerospike.Info2Write, OpCount: uint16(n)}
	m.AddField(aerospike.FieldNamespace, []byte(binsTable))
	m.AddField(aerospike.FieldDigest, aerospike.Digest("", fmt.Append([]byte{bins.ParticleString}, n)))
	for key := range uint16(n) {
		const listOfThree, increment, uint16Follows = 0x93, 73, 0xcd // MessagePack for [increment, key, 1]
		arguments := append(binary.BigEndian.AppendUint16([]byte{listOfThree, increment, uint16Follows}, key), 1)
		m.Ops = aerospike.AppendOp(m.Ops, bins.OpCDTModify, bins.ParticleBytes, "map", arguments)
	}
	send := t.exchange(ctx, m.Frame(), readAerospikeReply)
	return send, send()
}

func readAerospikeReply(in *bufio.Reader) error {
	header := make([]byte, aerospike.FrameHeaderLen)
	if _, err := io.ReadFull(in, header); err != nil {
		return err
	}
	_, length, err := aerospike.ParseFrame(header)
	if err != nil {
		return err
	}
	body := make([]byte, length)
	if _, err := io.ReadFull(in, body); err != nil {
		return err
	}
	reply, _, err := aerospike.ParseMessage(body)
	if err == nil && reply.Result != bins.OK {
		return fmt.Errorf("the command failed with result code %d", reply.Result)
	}
	return err
}
