package admin

import (
	"context"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/ops/metacmd"
)

// Users, roles and grants form one document, which the meta servers keep. A change is sent as such, and
// the servers validate and apply it, so two administrators never overwrite each other's unrelated
// changes. New passwords and tokens never leave the program; only their hashes are sent.

type (
	// Rules are the users, roles and grants of a cluster. Rules.May answers whether a user has a right.
	Rules = acl.Rules
	// AccessChange is one change of the Rules. Its field Do is a constant of package auth/acl.
	AccessChange = acl.Change
)

// Rules fetches the users, roles and grants, without the hashes of credentials. Rules with unknown
// fields are an error, since ignoring a field could give a wrong answer about somebody's rights.
func (a *Admin) Rules(ctx context.Context) (*Rules, error) {
	return Call(ctx, a, metacmd.AccessShow)
}

// ChangeAccess makes any change of the Rules, also of roles, quotas, networks and the OpenID Connect
// provider. Replica servers enforce it from their next sync on.
func (a *Admin) ChangeAccess(ctx context.Context, change AccessChange) error {
	_, err := Call(ctx, a, metacmd.AccessChange, change.Text())
	return err
}

// Grant gives a user, who need not exist yet, a role. tables is a name, a prefix that ends with a star,
// or "*" for the whole cluster.
func (a *Admin) Grant(ctx context.Context, user, role, tables string) error {
	return a.ChangeAccess(ctx, AccessChange{Do: acl.DoGrant, User: user, Role: role, Tables: tables})
}

// Revoke takes back what Grant has given with the same arguments.
func (a *Admin) Revoke(ctx context.Context, user, role, tables string) error {
	return a.ChangeAccess(ctx, AccessChange{Do: acl.DoRevoke, User: user, Role: role, Tables: tables})
}

// SetPassword sets the password of a user.
func (a *Admin) SetPassword(ctx context.Context, user, password string) error {
	if password == "" {
		return misuse("the password is empty", "")
	}
	hash, err := secrets.HashPassword(password)
	if err != nil {
		return misuse(err.Error(), "")
	}
	return a.ChangeAccess(ctx, AccessChange{Do: acl.DoPassword, User: user, Hash: hash})
}

// CreateToken makes a token for a user. The servers keep only its hash, so it cannot be shown again.
func (a *Admin) CreateToken(ctx context.Context, user string) (string, error) {
	token, hash, err := secrets.NewToken()
	if err == nil {
		err = a.ChangeAccess(ctx, AccessChange{Do: acl.DoAddToken, User: user, Hash: hash})
	}
	if err != nil {
		return "", err
	}
	return token, nil
}

// DropToken revokes the token with an id that Rules shows, also on open connections. An empty id would
// mean all tokens to the servers, and is an error.
func (a *Admin) DropToken(ctx context.Context, user, id string) error {
	if id == "" {
		return misuse("the id is empty", "run token list to see the ids")
	}
	return a.ChangeAccess(ctx, AccessChange{Do: acl.DoDropTokens, User: user, Token: id})
}

// DropUser takes everything from a user: grants, password, tokens and networks.
func (a *Admin) DropUser(ctx context.Context, user string) error {
	return a.ChangeAccess(ctx, AccessChange{Do: acl.DoDropUser, User: user})
}

// Identity is how the cluster sees a caller.
type Identity struct {
	User    string `json:"user"`
	Checked bool   `json:"asked"` // the cluster checks rights
}

// WhoAmI asks the servers, because the identity may come from a certificate, a token, a password or the
// client's network, and only they know which one counted.
func (a *Admin) WhoAmI(ctx context.Context) (Identity, error) {
	who, err := Call(ctx, a, metacmd.WhoAmI)
	return Identity{User: who.User, Checked: who.Checked}, err
}
