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

// Exchange is the authentication of one client:
//
//	client                         server
//	ticket and authenticator  ──►
//	                          ◄──  the server's proof      only if the client asks for it
//	nothing                   ──►
//	                          ◄──  the security layers on offer, signed
//	its choice, signed        ──►
//
// It is not safe for concurrent use.
type Exchange struct {
	acceptor *Acceptor
	from     netip.Addr
	awaited  message

	principal, user string
	key             types.EncryptionKey
	tokenFlags      byte
	sequence        uint64
}

// message is one of the client's.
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
	// noLayer is the bit for "no security layer" in the first of the layersLen bytes of an offer or a choice.
	noLayer, layersLen = 1, 4
)

// Step takes the client's next message. It returns either the next challenge, or the user whom the
// exchange has proven: the first component of the principal, such as alice of alice/host@REALM. After an
// error or a user, every further step fails. response is not kept.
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

// Principal returns the name in the client's ticket, for logs, or "" if none could be decrypted. It is
// not proof of anything.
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

// takeChoice checks the last message, in which a client may also name whom it wants to act as.
func (e *Exchange) takeChoice(token []byte) (user string, err error) {
	var choice gssapi.WrapToken
	if err := choice.Unmarshal(unrotate(token), false); err != nil {
		return "", err
	}
	// The library's error is dropped, since it tells the right signature.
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

// unrotate undoes the right rotation of the bytes behind a token's header (RFC 4121, section 4.2.5), which
// Heimdal and Windows use and the library ignores. It does not change token.
func unrotate(token []byte) []byte {
	const countAt = 6 // the offset of the rotation count, which the signature does not cover
	if len(token) <= gssapi.HdrLen {
		return token
	}
	header, body := token[:gssapi.HdrLen], token[gssapi.HdrLen:]
	count := int(binary.BigEndian.Uint16(header[countAt:])) % len(body)
	return slices.Concat(header, body[count:], body[:count])
}
