package admin

import (
	"crypto/hmac"
	"crypto/sha256"
	"strconv"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/meta/catalog"
)

// A page token may contain the positions of records that its query excludes, so tokens are sealed with a key.
// The key is sent with the routing information, and is shared only among callers who can read the same
// records. It is not persisted, so it changes whenever the meta leader changes. If a query cannot unseal its
// token, it merely repeats some work.

// sealKeyOf returns the page token key for callers who are allowed to read the whole table.
func (s *front) sealKeyOf(t *catalog.Table) []byte {
	return deriveKey(s.secret, strconv.FormatInt(t.Number, 10))
}

// narrowSealKey replaces the page token key in a routing reply with a per-user key, if the caller is not
// allowed to read the whole table.
func (s *front) narrowSealKey(who *auth.Caller, request, response any) {
	q, _ := request.(*admin.QueryCfgRequest)
	r, ok := response.(*admin.QueryCfgResponse)
	if ok && r.SealKey != nil && s.Guard.May(who, acl.Read, q.AppName) != nil {
		r.SealKey = deriveKey(r.SealKey, s.Guard.Name(who))
	}
}

func deriveKey(secret []byte, purpose string) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(purpose))
	return mac.Sum(nil)
}
