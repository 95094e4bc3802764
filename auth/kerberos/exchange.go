package kerberos

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Exchange holds the state of one client's authentication. The messages are:
//
//	client                         server
//	ticket and authenticator  ──►
//	                          ◄──  server authentication      only if the client requests it
//	empty message             ──►
//	                          ◄──  offered security layers, signed
//	chosen layer, signed      ──►
//
// An Exchange is not safe for concurrent use.
type Exchange struct {
	acceptor *Acceptor
	from     netip.Addr
	awaited  message

	principal, user string
	key             types.EncryptionKey
	tokenFlags      byte
	sequence        uint64
}

// message identifies a message that the client sends during the exchange.
type message uint8

const (
	ticketMessage message = iota
	emptyMessage
	choiceMessage
	noMessage // the exchange has succeeded or failed
)

const (
	// Flags of a signed token (RFC 4121, section 4.2.2).
	sentByAcceptor, acceptorSubkey = 1, 4
	// noLayer is the bit that means "no security layer". It is in the first byte of the server's offer and of
	// the client's choice, each of which has layersLen bytes.
	noLayer, layersLen = 1, 4
)

// Step processes the client's next message. It returns either the next challenge or, when the exchange is
// complete, the authenticated user. The user is the first component of the principal, such as alice in
// alice/host@REALM. Once Step has returned an error or a user, all further calls fail. Step does not retain
// response.
func (e *Exchange) Step(response []byte) (challenge []byte, user string, err error) {
	awaited := e.awaited
	e.awaited = noMessage
	err = guarded(func() (err error) {
		switch awaited {
		case ticketMessage:
			challenge, err = e.takeTicket(response)
		case emptyMessage:
			challenge, err = e.offer()
		case choiceMessage:
			user, err = e.takeChoice(response)
		default:
			err = errors.New("the Kerberos exchange has already finished")
		}
		return err
	})
	if err != nil {
		e.awaited = noMessage
		return nil, "", err
	}
	return challenge, user, nil
}

// Principal returns the name in the client's ticket, or "" if no ticket could be decrypted. It is meant for
// logging only: a non-empty result does not mean that the client is authenticated.
func (e *Exchange) Principal() string { return e.principal }

func (e *Exchange) takeTicket(token []byte) ([]byte, error) {
	req, err := parseRequest(token)
	if err != nil {
		return nil, err
	}
	err = e.acceptor.verify(req, e.from)
	ticket := &req.Ticket.DecryptedEncPart
	if ticket.CRealm != "" {
		e.principal = ticket.CName.PrincipalNameString() + "@" + ticket.CRealm
	}
	if err != nil {
		return nil, err
	}
	e.user, e.key, e.tokenFlags = ticket.CName.NameString[0], keyOf(req), sentByAcceptor
	e.sequence = uint64(uint32(req.Authenticator.SeqNumber)) // some clients encode it as a signed number
	if !types.IsFlagSet(&req.APOptions, flags.APOptionMutualRequired) {
		return e.offer()
	}
	e.awaited, e.tokenFlags = emptyMessage, sentByAcceptor|acceptorSubkey
	token, e.key, err = replyTo(req)
	return token, err
}

func (e *Exchange) offer() ([]byte, error) {
	e.awaited = choiceMessage
	offer := gssapi.WrapToken{Flags: e.tokenFlags, SndSeqNum: e.sequence, Payload: []byte{noLayer, 0, 0, 0}}
	if err := offer.SetCheckSum(e.key, keyusage.GSSAPI_ACCEPTOR_SEAL); err != nil {
		return nil, err
	}
	offer.EC = uint16(len(offer.CheckSum))
	return offer.Marshal()
}

// takeChoice verifies the client's last message, which selects the security layer and may also name a user to
// act as.
func (e *Exchange) takeChoice(token []byte) (user string, err error) {
	var choice gssapi.WrapToken
	if err := choice.Unmarshal(unrotate(token), false); err != nil {
		return "", err
	}
	// Discard the library's error, because it reveals the correct signature.
	if ok, _ := choice.Verify(e.key, keyusage.GSSAPI_INITIATOR_SEAL); !ok {
		return "", errors.New("the client's last message is not signed with the ticket's key")
	}
	if len(choice.Payload) < layersLen || choice.Payload[0] != noLayer {
		return "", errors.New("the client requested a SASL security layer, which is not supported")
	}
	if as := string(choice.Payload[layersLen:]); as != "" && as != e.user && as != e.principal && !strings.HasPrefix(e.principal, as+"@") {
		return "", fmt.Errorf("the client asked to act as a different user, %q", as)
	}
	return e.user, nil
}

// unrotate undoes the right rotation of the bytes after a token's header (RFC 4121, section 4.2.5). Heimdal
// and Windows rotate these bytes, but gokrb5 ignores the rotation. unrotate does not modify token.
func unrotate(token []byte) []byte {
	const countAt = 6 // the offset of the rotation count, which the signature does not cover
	if len(token) <= gssapi.HdrLen {
		return token
	}
	header, body := token[:gssapi.HdrLen], token[gssapi.HdrLen:]
	count := int(binary.BigEndian.Uint16(header[countAt:])) % len(body)
	return slices.Concat(header, body[count:], body[:count])
}
