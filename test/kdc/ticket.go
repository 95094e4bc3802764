package kdc

import (
	"encoding/asn1"
	"testing"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
	"github.com/stretchr/testify/require"
)

// Ticket is a client's ticket for Service.
type Ticket struct {
	t      testing.TB
	client types.PrincipalName
	realm  string
	ticket messages.Ticket
	key    types.EncryptionKey
}

// Client is the client's side of one exchange. It fails the test if the server's messages are wrong.
type Client struct {
	// First is the token that begins the exchange.
	First []byte
	// Choice is the content of the last message: no security layer, unless it is changed.
	Choice []byte

	t             testing.TB
	key           types.EncryptionKey
	authenticator types.Authenticator
	awaitsProof   bool
}

// tokenHead is the OID of Kerberos 5 and the kind of a first token.
const tokenHead = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\x00"

// Begin starts an exchange. With mutual the server has to prove itself, as the C++ client demands.
func (t *Ticket) Begin(mutual bool) *Client {
	authenticator, err := types.NewAuthenticator(t.realm, t.client)
	require.NoError(t.t, err)
	noBindings := append([]byte{16}, make([]byte, 23)...) // their length, and zeros for them and the flags
	authenticator.Cksum = types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: noBindings}
	req, err := messages.NewAPReq(t.ticket, t.key, authenticator)
	require.NoError(t.t, err)
	if mutual {
		types.SetFlag(&req.APOptions, flags.APOptionMutualRequired)
	}
	body, err := req.Marshal()
	require.NoError(t.t, err)
	token, err := asn1.Marshal(asn1.RawValue{Class: asn1.ClassApplication, IsCompound: true, Bytes: append([]byte(tokenHead), body...)})
	require.NoError(t.t, err)
	return &Client{First: token, Choice: []byte{1, 0, 0, 0}, t: t.t, key: t.key, authenticator: authenticator, awaitsProof: mutual}
}

// Answer checks a challenge and returns the response to it.
func (c *Client) Answer(challenge []byte) []byte {
	if c.awaitsProof {
		c.checkProof(challenge)
		return nil
	}
	var offer gssapi.WrapToken
	require.NoError(c.t, offer.Unmarshal(challenge, true))
	_, err := offer.Verify(c.key, keyusage.GSSAPI_ACCEPTOR_SEAL)
	require.NoError(c.t, err)
	require.Equal(c.t, []byte{1, 0, 0, 0}, offer.Payload)
	choice, err := gssapi.NewInitiatorWrapToken(c.Choice, c.key)
	require.NoError(c.t, err)
	response, err := choice.Marshal()
	require.NoError(c.t, err)
	return response
}

func (c *Client) checkProof(token []byte) {
	var outer asn1.RawValue
	_, err := asn1.Unmarshal(token, &outer)
	require.NoError(c.t, err)
	var reply messages.APRep
	require.NoError(c.t, reply.Unmarshal(outer.Bytes[len(tokenHead):]))
	plain, err := crypto.DecryptEncPart(reply.EncPart, c.key, keyusage.AP_REP_ENCPART)
	require.NoError(c.t, err)
	var part messages.EncAPRepPart
	require.NoError(c.t, part.Unmarshal(plain))
	require.Equal(c.t, c.authenticator.Cusec, part.Cusec)
	c.key, c.awaitsProof = part.Subkey, false
}
