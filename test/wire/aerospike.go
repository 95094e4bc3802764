package wire

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
)

// answerTimeout bounds the wait for one frame.
const answerTimeout = 20 * time.Second

// requestTimeoutMS is the timeout that requests state. Without one, a server waits only a second for a leader.
const requestTimeoutMS = 15_000

// Aerospike is a connection like that of an Aerospike client. It fails the test when the server
// does not keep to the protocol.
type Aerospike struct {
	t  testing.TB
	nc net.Conn
	r  *bufio.Reader
}

// OpenAerospike speaks the protocol on a connection, which is closed with the test.
func OpenAerospike(t testing.TB, nc net.Conn) *Aerospike {
	t.Cleanup(func() { _ = nc.Close() })
	return &Aerospike{t: t, nc: nc, r: bufio.NewReader(nc)}
}

// DialAerospike connects to a server without certificates.
func DialAerospike(t testing.TB, address string) *Aerospike {
	nc, err := net.Dial("tcp", address)
	require.NoError(t, err)
	return OpenAerospike(t, nc)
}

// Send sends a frame that is whole.
func (c *Aerospike) Send(frame []byte) {
	_, err := c.nc.Write(frame)
	require.NoError(c.t, err)
}

// Receive reads a frame.
func (c *Aerospike) Receive() (aerospike.Type, []byte) {
	require.NoError(c.t, c.nc.SetReadDeadline(time.Now().Add(answerTimeout)))
	header := make([]byte, aerospike.FrameHeaderLen)
	_, err := io.ReadFull(c.r, header)
	require.NoError(c.t, err)
	kind, n, err := aerospike.ParseFrame(header)
	require.NoError(c.t, err)
	body := make([]byte, n)
	_, err = io.ReadFull(c.r, body)
	require.NoError(c.t, err)
	return kind, body
}

// Ask sends a command in text.
func (c *Aerospike) Ask(command string) string {
	frame := append(aerospike.AppendFrameHeader(nil, aerospike.TypeInfo), command+"\n"...)
	aerospike.EndFrame(frame, 0)
	c.Send(frame)
	_, body := c.Receive()
	_, answer, _ := strings.Cut(strings.TrimSuffix(string(body), "\n"), "\t")
	return answer
}

// Call sends a message and returns those that answer it: one, or all up to the marked last.
func (c *Aerospike) Call(m aerospike.Message, fields, ops []byte) (answers []aerospike.Message) {
	m.Timeout = cmp.Or(m.Timeout, requestTimeoutMS)
	frame := append(append(m.AppendHeader(aerospike.AppendFrameHeader(nil, aerospike.TypeMessage)), fields...), ops...)
	aerospike.EndFrame(frame, 0)
	c.Send(frame)
	single := aerospike.Fields(fields).Get(aerospike.FieldDigest) != nil
	for {
		_, body := c.Receive()
		for len(body) > 0 {
			var answer aerospike.Message
			var err error
			answer, body, err = aerospike.ParseMessage(body)
			require.NoError(c.t, err)
			if answers = append(answers, answer); single || answer.Info3&aerospike.Info3Last != 0 {
				return answers
			}
		}
	}
}

// Add adds to the number n of a record.
func (c *Aerospike) Add(namespace, set string, digest []byte, n uint64) uint8 {
	fields := recordFields(namespace, set, digest)
	ops := aerospike.AppendOp(nil, bins.OpAdd, bins.ParticleInteger, "n", binary.BigEndian.AppendUint64(nil, n))
	return c.Call(aerospike.Message{Info2: aerospike.Info2Write, FieldCount: 3, OpCount: 1}, fields, ops)[0].Result
}

// Number reads the number n of a record.
func (c *Aerospike) Number(namespace, set string, digest []byte) (n uint64, result uint8) {
	m := c.Call(aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1GetAll, FieldCount: 3}, recordFields(namespace, set, digest), nil)[0]
	if op, _, ok := kv.CutOp(m.Ops); ok && len(op.Value) == 8 {
		n = binary.BigEndian.Uint64(op.Value)
	}
	return n, m.Result
}

func recordFields(namespace, set string, digest []byte) []byte {
	fields := aerospike.AppendField(nil, aerospike.FieldNamespace, []byte(namespace))
	fields = aerospike.AppendField(fields, aerospike.FieldSet, []byte(set))
	return aerospike.AppendField(fields, aerospike.FieldDigest, digest)
}

// Scan reads all partitions of a set. More fields, as many as given, may narrow it down.
func (c *Aerospike) Scan(namespace, set string, more ...[]byte) []aerospike.Message {
	var partitions []byte
	for p := range aerospike.Partitions {
		partitions = binary.LittleEndian.AppendUint16(partitions, uint16(p))
	}
	fields := aerospike.AppendField(nil, aerospike.FieldNamespace, []byte(namespace))
	fields = aerospike.AppendField(fields, aerospike.FieldSet, []byte(set))
	fields = aerospike.AppendField(fields, aerospike.FieldPartitions, partitions)
	for _, f := range more {
		fields = append(fields, f...)
	}
	return c.Call(aerospike.Message{Info1: aerospike.Info1Read | aerospike.Info1GetAll, FieldCount: uint16(3 + len(more))}, fields, nil)
}

// Admin sends a request about users and returns the first answer.
func (c *Aerospike) Admin(command uint8, fields []byte) aerospike.Admin {
	m := aerospike.Admin{Command: command, Fields: fields}
	frame := m.AppendTo(aerospike.AppendFrameHeader(nil, aerospike.TypeAdmin))
	aerospike.EndFrame(frame, 0)
	c.Send(frame)
	_, body := c.Receive()
	first, _, err := aerospike.CutAdmin(body)
	require.NoError(c.t, err)
	return first
}
