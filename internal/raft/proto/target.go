package proto

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net"
	"strconv"
	"strings"
)

// Target identifies the host of a member in raft's membership. It is stored in the log and cannot change
// during the member's lifetime, so it must not be a network address. It is formatted like a UUID:
//
//	6e6f6465-0000-8000-hhhh-hhhhhhhhhhhh   node, h = its 64-bit id
//	61646472-0000-8000-hhhh-hhhhhhhhhhhh   address, h = hash of "host:port"
//	└ "node" or "addr"
type Target string

const (
	nodePrefix    = "6e6f6465-0000-8000-"
	addressPrefix = "61646472-0000-8000-"
)

// NodeTarget returns the Target for the node with the given id.
func NodeTarget(nodeID int64) Target { return makeTarget(nodePrefix, uint64(nodeID)) }

// AddressTarget returns the Target for whichever host listens on addr. It is used for meta servers, whose
// addresses are fixed by the configuration and identical on all of them.
func AddressTarget(addr string) Target {
	sum := sha256.Sum256([]byte(addr))
	return makeTarget(addressPrefix, binary.BigEndian.Uint64(sum[:]))
}

func makeTarget(prefix string, v uint64) Target {
	return Target(fmt.Sprintf("%s%04x-%012x", prefix, v>>48, v&(1<<48-1)))
}

// NodeID returns the node id of a target made by NodeTarget.
func (t Target) NodeID() (int64, bool) {
	v, ok := t.value(nodePrefix)
	return int64(v), ok
}

func (t Target) value(prefix string) (uint64, bool) {
	rest, ok := strings.CutPrefix(string(t), prefix)
	if !ok || len(rest) != 17 || rest[4] != '-' {
		return 0, false
	}
	v, err := strconv.ParseUint(rest[:4]+rest[5:], 16, 64)
	return v, err == nil
}

// Valid reports whether t is a well-formed node target or address target.
func (t Target) Valid() bool {
	_, node := t.value(nodePrefix)
	_, address := t.value(addressPrefix)
	return node || address
}

// ParseTarget parses a member in one of three forms: "n" followed by the node id in hex, a literal
// "host:port", or a Target.
func ParseTarget(s string) (Target, error) {
	if strings.HasPrefix(s, nodePrefix) || strings.HasPrefix(s, addressPrefix) {
		return Target(s), nil
	}
	if hex, ok := strings.CutPrefix(s, "n"); ok {
		if v, err := strconv.ParseUint(hex, 16, 64); err == nil {
			return NodeTarget(int64(v)), nil
		}
	}
	if ValidAddress(s) {
		return AddressTarget(s), nil
	}
	return "", fmt.Errorf("raft member %q is neither n<hex node id> nor host:port", s)
}

// ValidAddress reports whether s has the form host:port, with a non-empty host and a non-zero port.
func ValidAddress(s string) bool {
	host, port, err := net.SplitHostPort(s)
	if err != nil || host == "" {
		return false
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && n > 0
}
