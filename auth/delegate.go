package auth

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// A server that forwards a request tells the leader who its client is, and the leader judges the
// request as if that client had connected to it. Only a server of the cluster may be believed.

// The flags in the first byte of an encoded identity.
const (
	identityNode   = 1 << iota
	identityBarred // has no rights, whatever its name
)

// numberMark begins the number of a caller's user. It is sent in the place of the first group, because earlier releases
// pass over a group that has no grants.
const numberMark = "#"

// AppendIdentity appends what another server needs to find the caller's rights and quota: a byte of
// flags, and then the address, the name, the hash of the token and the groups, each ended by a zero
// byte, which no valid name contains. It appends nothing for nil.
//
// It does not say which provider vouches for the caller, so the sender must have found that the
// caller still has some right.
func (c *Caller) AppendIdentity(dst []byte) []byte {
	if c == nil {
		return dst
	}
	var flags byte
	if c.node {
		flags |= identityNode
	}
	if c.barred || c.expired.Load() {
		flags |= identityBarred
	}
	dst = append(c.from.AppendTo(append(dst, flags)), 0)
	dst = appendName(appendName(dst, c.name), c.token)
	if c.number != nil {
		dst = append(strconv.AppendUint(append(dst, numberMark...), *c.number, 10), 0)
	}
	for _, group := range c.groups {
		dst = appendName(dst, group)
	}
	return dst
}

// appendName replaces zero bytes, which a certificate or a provider might supply, so that a name
// cannot be taken for another name followed by groups.
func appendName(dst []byte, name string) []byte {
	return append(append(dst, strings.ReplaceAll(name, "\x00", "\x01")...), 0)
}

var errIdentity = errors.New("malformed identity")

// maxDelegates and maxDelegateBytes bound the memory of Delegates.
const (
	maxDelegates     = 4096
	maxDelegateBytes = 4 << 10
)

// Delegates decodes the identities that other servers send. It keeps the callers, because each caches
// its rights. The zero value is ready, and safe for concurrent use.
type Delegates struct{ cache[string, *Caller] }

// Caller returns the caller that Caller.AppendIdentity has encoded.
func (d *Delegates) Caller(identity []byte) (*Caller, error) {
	d.mu.RLock()
	c := d.entries[string(identity)] // get would allocate the key
	d.mu.RUnlock()
	if c != nil || len(identity) == 0 {
		return c, nil
	}
	text := string(identity)
	c, err := parseIdentity(text)
	if err == nil && len(text) <= maxDelegateBytes {
		d.put(text, c, maxDelegates)
	}
	return c, err
}

func parseIdentity(text string) (*Caller, error) {
	flags := text[0]
	list, ended := strings.CutSuffix(text[1:], "\x00")
	names := strings.Split(list, "\x00")
	if !ended || len(names) < 3 || flags&^(identityNode|identityBarred) != 0 {
		return nil, errIdentity
	}
	c := &Caller{node: flags&identityNode != 0, barred: flags&identityBarred != 0, name: names[1], token: names[2], groups: names[3:]}
	if len(c.groups) > 0 && strings.HasPrefix(c.groups[0], numberMark) {
		number, err := strconv.ParseUint(c.groups[0][len(numberMark):], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errIdentity, err)
		}
		c.number, c.groups = &number, c.groups[1:]
	}
	if names[0] != "" {
		var err error
		if c.from, err = netip.ParseAddr(names[0]); err != nil {
			return nil, fmt.Errorf("%w: %w", errIdentity, err)
		}
	}
	return c, nil
}
