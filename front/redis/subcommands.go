package redis

import (
	"bytes"
	"fmt"
)

// subcommands are the forms of a command, by its second word.
type subcommands map[string]subcommand

type subcommand struct {
	arity int // see command.arity
	serve func(*session, [][]byte)
}

// withSubcommands makes c serve those of a table. Its own serve is for a call that has no second word.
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

// checkSubcommand returns the error for a subcommand that is unknown or has the wrong number of arguments.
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
