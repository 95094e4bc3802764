// Package metacmd declares the commands of the meta servers. Each declaration gives the command's name, the
// rights that it requires, whether it may be retried, and the type of its reply. Package meta/commands
// implements these commands, and package client/admin calls them.
//
// A reply is sent as a string, in one of two forms. The text form is for people and scripts. The typed form
// is JSON, which a client requests with TypedField.
package metacmd

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth/acl"
)

// TypedField is the id of a boolean Thrift field with which a client requests the typed form. It is written
// after fault.AskField and before the request's own fields. Servers that do not support the field skip it.
const TypedField = 32002

// typedMark is the prefix of a reply in the typed form. It is the record separator of JSON text sequences
// (RFC 7464), which never starts a reply in the text form.
const typedMark = "\x1e"

// Unlimited is the Spec.Max of a command that takes, or ignores, any number of arguments.
const Unlimited = math.MaxInt

// Spec is the part of a command's declaration that does not depend on the type of its reply.
type Spec struct {
	Name, Args, Help string // as printed by the help command
	Min, Max         int    // bounds on the number of arguments
	// Rights are the rights required on the whole cluster. A command that requires only acl.List must not
	// change anything, whatever its arguments.
	Rights acl.Rights
	// Once forbids sending the command again when its outcome is unknown.
	Once bool
	// Tables is the number of leading arguments that are table names. If it is not 0, it is enough to have
	// Rights on each of those tables.
	Tables int
}

// Command is a command whose reply is a T.
type Command[T any] struct {
	Spec
	render func(T) string          // formats the text form; nil if the text form is the JSON of T
	parse  func(string) (T, error) // reverses render; nil if the text form cannot be read back
	exact  bool                    // the text form is lossless, so it also serves as the typed form
}

// Encode encodes a reply for sending: in the typed form if the client requested it, and otherwise as text.
func (c Command[T]) Encode(reply T, typed bool) (string, error) {
	typed = typed && !c.exact
	if !typed && c.render != nil {
		return c.render(reply), nil
	}
	encoded, err := json.Marshal(reply)
	if typed {
		return typedMark + string(encoded), err
	}
	return string(encoded), err
}

// Decode parses a reply in the typed form, or in a text form that is lossless.
func (c Command[T]) Decode(sent string) (reply T, err error) {
	encoded, typed := strings.CutPrefix(sent, typedMark)
	if !typed && c.parse != nil {
		return c.parse(sent)
	}
	if err := json.Unmarshal([]byte(encoded), &reply); err != nil {
		return reply, fmt.Errorf("cannot read the reply to %s: %w", c.Name, err)
	}
	return reply, nil
}

// declared contains the commands that the leader executes, keyed by name. It does not change after
// initialisation.
var declared = map[string]Spec{}

// Names lists the commands that the leader executes, in alphabetical order.
func Names() []string { return slices.Sorted(maps.Keys(declared)) }

// Repeatable reports whether the named command may be sent again when its outcome is unknown. Undeclared
// commands affect only the server that is called, and are always repeatable.
func Repeatable(name string) bool { return !declared[name].Once }

// ArgsOf returns the synopsis of a command's arguments.
func ArgsOf(name string) string { return declared[name].Args }

// OnlyReads reports whether the named command is known to be read-only, whatever its arguments.
func OnlyReads(name string) bool {
	switch name {
	case TableSwapPlan.Name, AccessShow.Name, BackupList.Name, BackupPlace.Name, BackupCheck.Name, BackupScan.Name:
		return true
	}
	return declared[name].Rights == acl.List
}

func declare[T any](c Command[T]) Command[T] {
	declared[c.Name] = c.Spec
	return c
}

// document declares a command whose text form is JSON. Use it for new commands that return data.
func document[T any](s Spec) Command[T] { return declare(Command[T]{Spec: s, exact: true}) }

// message declares a command whose reply is a string that clients pass on without parsing it, usually a
// sentence for the user.
func message(s Spec) Command[string] {
	return declare(Command[string]{
		Spec:   s,
		render: func(text string) string { return text },
		parse:  func(text string) (string, error) { return text, nil },
	})
}

// listing declares a command whose text form is a table.
func listing[T interface{ Text() string }](s Spec) Command[T] {
	return declare(Command[T]{Spec: s, render: T.Text})
}
