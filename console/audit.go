package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command"
)

// The console calls the cluster from its server's address, and the other servers log that address. The console
// therefore writes lines of its own, with the address of its caller.

// auditLog takes the lines. nil discards them.
type auditLog func(auth.Event)

// AuditTo sets the audit log. It must be called before the first request.
func (c *Console) AuditTo(record func(auth.Event)) { c.logins.log = record }

// write completes and logs e. v is nil if the caller is not logged in.
func (log auditLog) write(r *http.Request, v *visitor, e auth.Event) {
	if log == nil {
		return
	}
	if isRefusal(e.Err) {
		e.Err = fmt.Errorf("%w: %w", acl.ErrRefused, e.Err)
	}
	e.Remote, e.Stranger = r.RemoteAddr, v == nil
	e.User = v.userName(context.WithoutCancel(r.Context()))
	log(e)
}

func isRefusal(err error) bool {
	return errors.Is(err, client.ErrDenied) || errors.Is(err, errNoLogin) || errors.Is(err, errRemoteChange)
}

// userName asks the servers once, since only they know whose a token is.
func (v *visitor) userName(ctx context.Context) string {
	if v == nil || !v.named() {
		return acl.Anonymous
	}
	if name := v.user.Load(); name != nil {
		return *name
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if cluster, err := v.ask(ctx); err == nil {
		if who, err := cluster.WhoAmI(ctx); err == nil {
			v.user.Store(&who.User)
			return who.User
		}
	}
	return cmp.Or(v.proof.User, "unknown")
}

// auditCommand logs a command that changes something, reads records or was refused. Its arguments may be secret, so
// only the names of settings are taken from them.
func (v *visitor) auditCommand(r *http.Request, words []string, a *runAnswer) {
	verb := command.Name(words)
	if !changing[verb] && !onRecords[verb] && a.Exit != cli.ExitRefused {
		return
	}
	e := auth.Event{Call: "console " + verb, Table: a.Table}
	if !onRecords[verb] {
		e.Settings = settingsAmong(strings.FieldsFunc(strings.Join(words, " "), func(c rune) bool {
			return c == ' ' || c == '=' || c == ','
		}))
	}
	if a.Exit == cli.ExitRefused {
		e.Err = acl.ErrRefused
	} else if a.Exit != cli.ExitOK {
		e.Err = fmt.Errorf("exit status %d", a.Exit)
	}
	v.log.write(r, v, e)
}

// settingsAmong returns the words that are names of table settings, each once and in order.
func settingsAmong(words []string) (names []string) {
	for _, s := range setting.All {
		if slices.Contains(words, s.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}
