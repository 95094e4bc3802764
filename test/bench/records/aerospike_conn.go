//go:build linux

package records

import (
	"encoding/binary"
	"fmt"
	"io"
	"strings"

	"github.com/arionkv/arion/idl/aerospike"
)

// aerospikeConn is a minimal client of Aerospike's protocol. Any result other than OK is an error.
type aerospikeConn struct{ *socket }

// receive returns the body of the next frame.
func (c aerospikeConn) receive() ([]byte, error) {
	var header [aerospike.FrameHeaderLen]byte
	if _, err := io.ReadFull(c.in, header[:]); err != nil {
		return nil, err
	}
	_, length, err := aerospike.ParseFrame(header[:])
	if err != nil {
		return nil, err
	}
	body := make([]byte, length)
	_, err = io.ReadFull(c.in, body)
	return body, err
}

func (c aerospikeConn) exchange(frame []byte) ([]byte, error) {
	if _, err := c.Write(frame); err != nil {
		return nil, err
	}
	return c.receive()
}

func (c aerospikeConn) info(command string) (string, error) {
	frame := append(aerospike.AppendFrameHeader(nil, aerospike.TypeInfo), command+"\n"...)
	aerospike.EndFrame(frame, 0)
	body, err := c.exchange(frame)
	_, answer, _ := strings.Cut(string(body), "\t")
	return strings.TrimSpace(answer), err
}

func parseAnswer(body []byte) (m aerospike.Message, rest []byte, err error) {
	m, rest, err = aerospike.ParseMessage(body)
	if err == nil && m.Result != aerospike.OK {
		err = fmt.Errorf("result %d", m.Result)
	}
	return m, rest, err
}

// call makes a request that has one answer.
func (c aerospikeConn) call(request aerospike.Message) error {
	body, err := c.exchange(request.Frame())
	if err == nil {
		_, _, err = parseAnswer(body)
	}
	return err
}

// stream makes a request that has an answer for each record, and returns their number.
func (c aerospikeConn) stream(request aerospike.Message, visit func(*aerospike.Message)) (count int, err error) {
	body, err := c.exchange(request.Frame())
	for ; err == nil; count++ {
		var m aerospike.Message
		m, body, err = parseAnswer(body)
		if err != nil || m.Info3&aerospike.Info3Last != 0 {
			break
		}
		visit(&m)
		if len(body) == 0 {
			body, err = c.receive()
		}
	}
	return count, err
}

// batch sends a command for each of functionRecords records.
func (c aerospikeConn) batch(table string, first int, command func(table string, n int) aerospike.Message) error {
	rows := make([]aerospike.Row, functionRecords)
	for i := range rows {
		m := command(table, first+i)
		rows[i] = aerospike.Row{Index: uint32(i), Digest: m.Fields.Get(aerospike.FieldDigest), Message: m}
	}
	request := aerospike.Batch(rows)
	request.Timeout = rows[0].Timeout
	count, err := c.stream(request, func(*aerospike.Message) {})
	if err == nil && count != len(rows) {
		err = fmt.Errorf("a batch of %d has %d answers", len(rows), count)
	}
	return err
}

// scanAfter asks for size records, or for all if that is 0. cursors has the last digest of each partition, or nil.
func scanAfter(table string, cursors *[aerospike.Partitions][]byte, size int) aerospike.Message {
	var partitions, digests []byte
	for p, digest := range cursors {
		digests = append(digests, digest...)
		if digest == nil {
			partitions = binary.LittleEndian.AppendUint16(partitions, uint16(p))
		}
	}
	m := aerospikeRequest(table)
	m.Info1 = aerospike.Info1Read
	m.AddField(aerospike.FieldPartitions, partitions)
	m.AddField(aerospike.FieldDigests, digests)
	m.AddField(aerospike.FieldMaxRecords, bigint(size))
	return m
}
