package redis

import (
	"bytes"
	"fmt"
)

// subcommands maps the second word of a command, in lower case, to its subcommand.
type subcommands map[string]subcommand

type subcommand struct {
	arity int // see command.arity
	serve func(*session, [][]byte)
}

// withSubcommands makes c dispatch to the subcommands in table. The existing c.serve, if any, handles calls
// without a subcommand.
func (c *command) withSubcommands(table subcommands) *command {
	alone := c.serve
	c.subcommands = table
	c.serve = func(s *session, args [][]byte) {
		switch err := c.checkSubcommand(args); {
		case err != "":
			s.out.Error(err)
		case len(args) == 1:
			alone(s, args)
		default:
			sub, _ := option(table, args[1])
			sub.serve(s, args)
		}
	}
	return c
}

// checkSubcommand returns an error reply if the subcommand is unknown or has the wrong number of arguments,
// and "" otherwise.
func (c *command) checkSubcommand(args [][]byte) (err string) {
	if c.subcommands == nil || len(args) == 1 {
		return ""
	}
	switch sub, ok := option(c.subcommands, args[1]); {
	case !ok:
		return fmt.Sprintf("ERR unknown subcommand '%s' of '%s': not supported by Arion", quoted(args[1]), c.name)
	case !fitsArity(sub.arity, len(args)):
		return errArity(c.name + "|" + string(bytes.ToLower(args[1])))
	}
	return ""
}
