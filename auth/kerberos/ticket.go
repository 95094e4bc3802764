package kerberos

import (
	"bytes"
	"crypto/rand"
	"encoding/asn1"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// A token that establishes a context is the content of an ASN.1 value with the tag APPLICATION 0
// (RFC 4121, section 4.1):
//
//	┌──────────────────────────────┬──────────────────┬──────────────────┐
//	│ OID of Kerberos 5, 11 bytes  │ kind, 2 bytes    │ AP-REQ or AP-REP │
//	└──────────────────────────────┴──────────────────┴──────────────────┘
const (
	kerberosOID = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02" // 1.2.840.113554.1.2.2
	requestHead = kerberosOID + "\x01\x00"
	replyHead   = kerberosOID + "\x02\x00"
)

// aes lists the accepted key types. The other types, RC4 and triple DES, are deprecated by RFC 8429.
var aes = []int32{
	etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA256_128, etypeID.AES256_CTS_HMAC_SHA384_192,
}

var errExpired = errors.New("the ticket has expired")

// parseRequest decodes the client's first token.
func parseRequest(token []byte) (*messages.APReq, error) {
	var outer asn1.RawValue
	_, err := asn1.Unmarshal(token, &outer)
	body, ok := bytes.CutPrefix(outer.Bytes, []byte(requestHead))
	if err != nil || !ok || outer.Class != asn1.ClassApplication || outer.Tag != 0 {
		return nil, errors.New("the token does not contain a Kerberos ticket")
	}
	req := new(messages.APReq)
	err = req.Unmarshal(body)
	req.Ticket.DecryptedEncPart = messages.EncTicketPart{} // gokrb5 would accept this field unencrypted from the client
	return req, err
}

// verify decrypts a request, and returns an error unless it authenticates the client.
func (a *Acceptor) verify(req *messages.APReq, from netip.Addr) error {
	keys, err := a.keys()
	if err != nil {
		return err
	}
	if ok, err := req.Verify(keys, maxSkew, types.HostAddressFromNetIP(from.AsSlice()), nil); !ok {
		return fmt.Errorf("the ticket is not valid: %w", err)
	}
	ticket, now := &req.Ticket.DecryptedEncPart, a.now()
	switch {
	case now.After(ticket.EndTime): // gokrb5 would accept the ticket for another maxSkew
		return errExpired
	case ticket.CRealm != req.Ticket.Realm: // user names omit the realm, so only one realm is accepted
		return fmt.Errorf("the client does not belong to the service's realm %s", req.Ticket.Realm)
	case len(ticket.CName.NameString) == 0 || req.Authenticator.Cksum.CksumType != chksumtype.GSSAPI:
		return errMalformed
	case !slices.Contains(aes, req.Ticket.EncPart.EType) || !slices.Contains(aes, keyOf(req).KeyType):
		return errors.New("the ticket does not use AES keys")
	}
	return a.seen.use(req.EncryptedAuthenticator.Cipher, now)
}

// keyOf returns the key that the client of a verified request uses to protect its subsequent tokens.
func keyOf(req *messages.APReq) types.EncryptionKey {
	if key := req.Authenticator.SubKey; len(key.KeyValue) > 0 {
		return key
	}
	return req.Ticket.DecryptedEncPart.Key
}

// replyTo builds the token that authenticates the server to a client that requested mutual authentication.
// The token carries a new key for the rest of the exchange, so that a recorded exchange cannot be replayed
// against another server.
func replyTo(req *messages.APReq) (token []byte, key types.EncryptionKey, err error) {
	key = keyOf(req)
	key.KeyValue = make([]byte, len(key.KeyValue))
	_, _ = rand.Read(key.KeyValue) // documented never to fail
	auth := &req.Authenticator
	part, err := marshalAs(asnAppTag.EncAPRepPart, messages.EncAPRepPart{CTime: auth.CTime, Cusec: auth.Cusec, Subkey: key, SequenceNumber: auth.SeqNumber})
	if err != nil {
		return nil, key, err
	}
	sealed, err := crypto.GetEncryptedData(part, req.Ticket.DecryptedEncPart.Key, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, key, err
	}
	reply, err := marshalAs(asnAppTag.APREP, messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: sealed})
	if err != nil {
		return nil, key, err
	}
	token, err = asn1.Marshal(asn1.RawValue{Class: asn1.ClassApplication, IsCompound: true, Bytes: append([]byte(replyHead), reply...)})
	return token, key, err
}

func marshalAs(tag int, message any) ([]byte, error) {
	return asn1.MarshalWithParams(message, fmt.Sprint("application,explicit,tag:", tag))
}
