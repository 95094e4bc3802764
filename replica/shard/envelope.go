package shard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/replica/command"
)

// The envelope around a command in the log tells the replica that proposed an
// entry which of its waiting writes it answers. All others ignore it.
//
//	0        1                 9                17
//	┌────────┬─────────────────┬────────────────┬───────────────
//	│ ver u8 │ proposer u64 BE │ sequence u64 BE│ command.Entry
//	└────────┴─────────────────┴────────────────┴───────────────
//	 1        random, drawn when
//	          a replica opens
//
// The proposer is not the replica id: entries that come back from the log after
// a restart must not be taken for those of the new life.
const (
	envelopeVersion = 1
	envelopeLen     = 17
)

var errEnvelope = errors.New("log entry has an unrecognised header")

type envelope struct{ proposer, sequence uint64 }

func (e envelope) append(dst []byte) []byte {
	dst = append(dst, envelopeVersion)
	dst = binary.BigEndian.AppendUint64(dst, e.proposer)
	return binary.BigEndian.AppendUint64(dst, e.sequence)
}

// decodeEntry reads a log entry. The command aliases b.
func decodeEntry(b []byte) (envelope, command.Entry, error) {
	env, body, err := openEnvelope(b)
	if err != nil {
		return env, command.Entry{}, err
	}
	entry, err := command.Decode(body)
	return env, entry, err
}

// checkEntry tells what is wrong with a log entry, or nil.
func checkEntry(b []byte) error {
	_, _, err := decodeEntry(b)
	return err
}

// mustSync is command.MustSync for a log entry.
func mustSync(b []byte) bool {
	_, body, err := openEnvelope(b)
	return err != nil || command.MustSync(body)
}

// timeOf returns when a log entry was proposed.
func timeOf(b []byte) time.Time {
	_, body, _ := openEnvelope(b) // an entry that cannot be decoded stops the replica when it is applied
	return time.UnixMilli(int64(command.StampOf(body)))
}

// openEnvelope splits a log entry. The command aliases b.
func openEnvelope(b []byte) (envelope, []byte, error) {
	if len(b) >= envelopeLen && b[0] > envelopeVersion {
		return envelope{}, nil,
			fmt.Errorf("%w: version %d, but this build supports versions up to %d: start the node with the newer release",
				errEnvelope, b[0], envelopeVersion)
	}
	if len(b) < envelopeLen || b[0] != envelopeVersion {
		return envelope{}, nil, fmt.Errorf("%w: %d bytes, %.1x", errEnvelope, len(b), b)
	}
	return envelope{binary.BigEndian.Uint64(b[1:]), binary.BigEndian.Uint64(b[9:])}, b[envelopeLen:], nil
}
