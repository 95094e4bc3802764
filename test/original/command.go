// Package original compares Arion with Aerospike's server. It generates commands on lists, maps, paths, bits and
// HyperLogLog sketches, and expressions, and sends them to any server that speaks Aerospike's protocol. The
// tests record a server's answers, and compare recorded answers with Arion's:
//
//	go test -run TestRecord -original.server 127.0.0.1:3000 -original.output all.gz
//	go test -v -run TestAnswers -original.answers all.gz
//	go test -run TestSample -original.answers all.gz -original.output testdata/answers.jsonl.gz
//
// The second command computes Arion's answers without a server. To compare a running Arion instead, record its
// answers too, and pass them as -original.actual. The committed sample is from Community Edition 8.1.2.0.
package original

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
)

// Bin is the bin that commands modify. All other bins are only read.
const Bin = "b"

// Value is the content of a bin, or a result, in wire format. The zero Value means that there is none.
type Value struct {
	Particle byte   `json:"p,omitempty"`
	Data     []byte `json:"d,omitempty"`
}

// Command is one operation, with an optional filter, and the record that it runs on.
type Command struct {
	Kind   string    // the family of the generator that made it
	Record []bins.Op // the writes that create the record
	Op     bins.Op
	Filter []byte `json:",omitempty"`
}

// Writes reports whether the operation modifies the record.
func (c *Command) Writes() bool {
	switch c.Op.Code {
	case bins.OpCDTModify, bins.OpBitsModify, bins.OpHLLModify, bins.OpExpWrite:
		return true
	}
	return false
}

// Answer is the outcome of a Command.
type Answer struct {
	Code   uint8 `json:",omitempty"`
	Result Value `json:",omitzero"`
	Stored Value `json:",omitzero"` // the content of Bin after a write
}

// Conn is a connection to a server. It runs all commands on one record.
type Conn struct {
	net.Conn
	in     *bufio.Reader
	fields []byte
}

// Dial connects to a server. Connections that are used at the same time need different keys.
func Dial(address, namespace, key string) (*Conn, error) {
	const set = "original"
	nc, err := net.Dial("tcp", address)
	if err != nil {
		return nil, err
	}
	digest := aerospike.Digest(set, append([]byte{bins.ParticleString}, key...))
	fields := aerospike.AppendField(nil, aerospike.FieldNamespace, []byte(namespace))
	fields = aerospike.AppendField(fields, aerospike.FieldSet, []byte(set))
	return &Conn{nc, bufio.NewReader(nc), aerospike.AppendField(fields, aerospike.FieldDigest, digest)}, nil
}

// Run replaces the connection's record with that of the command, runs the command, and reads what it stored.
func (c *Conn) Run(command *Command) (Answer, error) {
	put := aerospike.Message{Info2: aerospike.Info2Write, Info3: aerospike.Info3CreateOrReplace}
	code, _, err := c.call(put, nil, command.Record...)
	if err != nil {
		return Answer{}, err
	}
	if code != bins.OK {
		return Answer{}, fmt.Errorf("creating the record failed with result code %d", code)
	}
	read := aerospike.Message{Info1: aerospike.Info1Read}
	var a Answer
	if !command.Writes() {
		a.Code, a.Result, err = c.call(read, command.Filter, command.Op)
		return a, err
	}
	write := aerospike.Message{Info2: aerospike.Info2Write | aerospike.Info2RespondAllOps}
	a.Code, a.Result, err = c.call(write, command.Filter, command.Op)
	if err == nil {
		_, a.Stored, err = c.call(read, nil, bins.Op{Code: bins.OpRead, Name: Bin})
	}
	return a, err
}

// call sends one message, and returns the result code and the first result.
func (c *Conn) call(m aerospike.Message, filter []byte, ops ...bins.Op) (uint8, Value, error) {
	const timeout = time.Minute
	m.FieldCount, m.OpCount = 3, uint16(len(ops))
	m.Timeout = uint32(timeout.Milliseconds())
	if filter != nil {
		m.FieldCount++
	}
	frame := append(m.AppendHeader(aerospike.AppendFrameHeader(nil, aerospike.TypeMessage)), c.fields...)
	if filter != nil {
		frame = aerospike.AppendField(frame, aerospike.FieldFilter, filter)
	}
	for _, op := range ops {
		frame = aerospike.AppendOp(frame, op.Code, op.Particle, op.Name, op.Value)
	}
	aerospike.EndFrame(frame, 0)
	err := c.SetDeadline(time.Now().Add(timeout))
	_, writeErr := c.Write(frame)
	if err = errors.Join(err, writeErr); err != nil {
		return 0, Value{}, err
	}
	reply, err := c.receive()
	if op, _, ok := kv.CutOp(reply.Ops); ok && op.Particle != bins.ParticleNone {
		return reply.Result, Value{op.Particle, op.Value}, err
	}
	return reply.Result, Value{}, err
}

func (c *Conn) receive() (aerospike.Message, error) {
	header := make([]byte, aerospike.FrameHeaderLen)
	if _, err := io.ReadFull(c.in, header); err != nil {
		return aerospike.Message{}, err
	}
	_, length, err := aerospike.ParseFrame(header)
	if err != nil {
		return aerospike.Message{}, err
	}
	body := make([]byte, length)
	if _, err = io.ReadFull(c.in, body); err != nil {
		return aerospike.Message{}, err
	}
	m, _, err := aerospike.ParseMessage(body)
	return m, err
}
