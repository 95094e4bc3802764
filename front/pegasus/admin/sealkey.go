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

// A page token may hold the positions of records that its query excludes. The key that seals them comes with the
// routing, and is shared only by callers who can read the same records. It is not stored, so it changes with the meta
// leader. A query that cannot open its token only repeats some work.

// sealKeyOf returns the key for callers who may read the whole table.
func (s *front) sealKeyOf(t *catalog.Table) []byte {
	return deriveKey(s.secret, strconv.FormatInt(t.Number, 10))
}

// narrowSealKey gives any other caller a key for that user alone.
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
