package auth

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// A server that forwards a request sends its client's identity to the leader, which authorises the request as
// if that client had connected directly. Identities must only be accepted from the cluster's own servers.

// The flags in the first byte of an encoded identity.
const (
	identityNode   = 1 << iota
	identityBarred // the caller has no rights, regardless of its name
)

// numberMark is the prefix of the user number (see acl.NumberOf) in an encoded identity. For compatibility, the
// number is encoded as if it were the first of the user's groups. Earlier releases ignore that group, because it
// has no grants.
const numberMark = "#"

// AppendIdentity encodes the caller so that another server can determine its rights and quota, and appends
// the result to dst. The encoding is one byte of flags followed by the address, the name, the token hash and
// the groups. Each of these is terminated by a zero byte, which no valid name contains. A nil caller appends
// nothing.
//
// The encoding omits the OIDC provider that authenticated the caller, so the sender must already have checked
// that the caller still has at least one right.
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

// appendName appends name and a terminating zero byte. A name from a certificate or an OIDC provider might
// itself contain zero bytes. They are replaced, because the name would otherwise be decoded as a different
// name followed by groups.
func appendName(dst []byte, name string) []byte {
	return append(append(dst, strings.ReplaceAll(name, "\x00", "\x01")...), 0)
}

var errIdentity = errors.New("malformed identity")

// maxDelegates limits the number of identities that Delegates caches, and maxDelegateBytes the size of each.
const (
	maxDelegates     = 4096
	maxDelegateBytes = 4 << 10
)

// Delegates decodes the client identities that other servers send with forwarded requests. It caches the
// decoded callers, because each Caller in turn caches its rights. The zero value is ready to use and safe for
// concurrent use.
type Delegates struct{ cache[string, *Caller] }

// Caller decodes an identity that was encoded by Caller.AppendIdentity.
func (d *Delegates) Caller(identity []byte) (*Caller, error) {
	d.mu.RLock()
	c := d.entries[string(identity)] // calling get would allocate a string for the key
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
